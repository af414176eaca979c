// SPDX-License-Identifier: Apache-2.0
//
// A browser stores its reader's choices for each port apart. So they travel in the address when the site leads to another port
// (`carry` in away.js). This classic script stores them before anything is drawn, and takes them out of the address.
(() => {
  const at = location.hash.indexOf('?');
  const query = new URLSearchParams(at < 0 ? '' : location.hash.slice(at + 1));
  const keys = ['meseta.language', 'meseta.theme', 'meseta.service'].filter((key) => query.has(key));
  if (keys.length === 0) return;
  for (const key of keys) {
    try {
      localStorage.setItem(key, query.get(key) ?? '');
    } catch {
      // storage is forbidden: the browser's own settings count
    }
    query.delete(key);
  }
  const rest = query.toString();
  history.replaceState(null, '', `${location.hash.slice(0, at)}${rest && `?${rest}`}`);
})();
