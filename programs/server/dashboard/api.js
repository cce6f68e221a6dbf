// Requests to the server, with the user's token.

const TIMEOUT_MILLIS = 5_000;

/** A value in one of the browser's storages, or in memory if the user has blocked storage. */
export function stored(storage, key) {
  let value = "";
  try {
    value = window[storage].getItem(key) ?? "";
  } catch { /* blocked */ }
  return {
    get: () => value,
    set(next) {
      value = next;
      try {
        window[storage].setItem(key, next);
      } catch { /* blocked */ }
    },
  };
}

export const token = stored("sessionStorage", "idgen-token");

/** Returns a command that fetches a path. It names a variable, so that the token stays off the screen. */
export function curl(path) {
  const header = token.get() ? '-H "Authorization: Bearer $IDGEN_TOKEN" ' : "";
  return `curl ${header}${new URL(path, location)}`;
}

/** Fetches JSON. */
export const get = async (path) => (await request(path)).json();

/** Returns a successful response. If the server refuses, the thrown error has the HTTP `status`. */
export async function request(path) {
  const headers = token.get() ? { authorization: `Bearer ${token.get()}` } : {};
  const signal = AbortSignal.timeout(TIMEOUT_MILLIS);
  const response = await fetch(path, { headers, signal }).catch(() => {
    throw new Error("the server does not answer");
  });
  if (response.ok) return response;
  const body = await response.json().catch(() => null);
  const message = body?.error?.message ?? `the server answered with status ${response.status}`;
  throw Object.assign(new Error(message), { status: response.status });
}
