// Fetches runs from `quorate sim serve`. The standalone build (`./dev web`) replaces this file with
// apps/simulator/wasm/server.js.

export const ask = (question) => fetch(question);
