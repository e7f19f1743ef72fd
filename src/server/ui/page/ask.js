// Requests to the node. The session id is kept in this tab's session storage, not in a cookie, so no other page can use it.

const TOKEN = "quorate-token";
const KEY = "quorate-key";
const TIMEOUT_MS = 15e3; // longer than the node waits for a member
const LOGOUT_TIMEOUT_MS = 3000;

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

async function send(path, options = {}) {
  let answer, text;
  try {
    answer = await fetch(path, { headers: headers(), signal: AbortSignal.timeout(TIMEOUT_MS), ...options });
    text = await answer.text();
  } catch {
    throw new Error(`this node is not responding${path.startsWith("change/") ? ", so the outcome is unknown" : ""}`);
  }
  if (answer.ok) return JSON.parse(text);
  throw new Refused(answer.status, text.startsWith("{") ? JSON.parse(text).error : text.trim());
}

export const ask = (name, parameters = {}) => send(`data/${name}?${new URLSearchParams(parameters)}`);

const post = (path, parameters) => send(path, { method: "POST", body: new URLSearchParams(parameters).toString() });

/// Requires a member that runs with --ui-write.
export const change = (name, parameters) => post(`change/${name}`, parameters);

export async function logIn(name, password) {
  const { token } = await post("data/login", { name, password });
  sessionStorage.setItem(TOKEN, token);
}

/// Forgets the session immediately. Returns true if the node has ended it too.
export function logOut() {
  const ended = send("data/logout", { method: "POST", signal: AbortSignal.timeout(LOGOUT_TIMEOUT_MS) });
  sessionStorage.removeItem(TOKEN);
  return ended.then(() => true, () => false);
}
