// Requests to the node. The auth token is kept in this tab's session storage, not in a cookie, so no other page can use it.

const TOKEN = "quorate-token";
const KEY = "quorate-key";

const fromAddress = location.hash.match(/^#key=(\w+)$/);
if (fromAddress) {  // set by `quorate ui serve`; remove it from the URL
  sessionStorage.setItem(KEY, fromAddress[1]);
  history.replaceState(null, "", location.pathname);
}

export class Refused extends Error {
  constructor(status, text) {
    super(text);
    this.status = status;
  }
}

const headers = () => ({
  "X-Quorate-Page": sessionStorage.getItem(KEY) || "1",
  ...(isLoggedIn() ? { Authorization: `Bearer ${sessionStorage.getItem(TOKEN)}` } : {}),
});

export const isLoggedIn = () => sessionStorage.getItem(TOKEN) !== null;
export const logOut = () => sessionStorage.removeItem(TOKEN);

async function read(answer) {
  const text = await answer.text();
  if (answer.ok) return JSON.parse(text);
  throw new Refused(answer.status, text.startsWith("{") ? JSON.parse(text).error : text.trim());
}

export async function ask(name, parameters = {}) {
  return read(await fetch(`data/${name}?${new URLSearchParams(parameters)}`, { headers: headers() }));
}

const post = async (path, parameters) => read(await fetch(path, { method: "POST", headers: headers(), body: new URLSearchParams(parameters).toString() }));

/// Requires a member that runs with --ui-write.
export const change = (name, parameters) => post(`change/${name}`, parameters);

export async function logIn(name, password) {
  const { token } = await post("data/login", { name, password });
  sessionStorage.setItem(TOKEN, token);
}
