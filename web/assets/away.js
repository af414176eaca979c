// SPDX-License-Identifier: Apache-2.0
//
// Addresses at another port. Masters and services each serve their own pages, and no page reads from the other's port.

/** @param {string} key */
export function recall(key) {
  try {
    return localStorage.getItem(key);
  } catch {
    return null; // storage is forbidden
  }
}

const OPENED = 'meseta.opened';
const OPENED_MAX = 32;

const listOpened = () => (recall(OPENED) ?? '').split(' ').filter(Boolean);

/**
 * Whether the reader has ever chosen a service at that origin from the list. No address can set this.
 * @param {string} url
 */
export const wasOpened = (url) => listOpened().includes(new URL(url).origin);

/** @param {string} url */
export function noteOpened(url) {
  try {
    localStorage.setItem(OPENED, [...new Set([new URL(url).origin, ...listOpened()])].slice(0, OPENED_MAX).join(' '));
  } catch {
    // storage is forbidden: the reader is asked each time
  }
}

/**
 * `hash` with the reader's choices, for arrive.js.
 * @param {string} hash
 * @param {string} [service] the framework id of the service that the reader leaves
 */
export function carry(hash, service) {
  const choices = new URLSearchParams();
  for (const key of ['meseta.language', 'meseta.theme']) {
    const value = recall(key);
    if (value) choices.set(key, value);
  }
  if (service) choices.set('meseta.service', service);
  const text = choices.toString();
  return text ? `${hash || '#/'}${hash.includes('?') ? '&' : '?'}${text}` : hash;
}

/**
 * Where the browser finds a daemon; null if `address` is no web address. A daemon on this page's machine gets the name by which
 * the browser has reached that machine, since the machine's own name may mean nothing there.
 * @param {string} address
 * @param {string | null} ownHost the host name of the daemon that serves this page; null: an operator has given the address, so it stays
 */
export function locate(address, ownHost) {
  let url;
  try {
    url = new URL(address);
  } catch {
    return null;
  }
  if (url.protocol !== 'http:' && url.protocol !== 'https:') return null;
  const isHere = ownHost !== null && (url.hostname === ownHost.toLowerCase() || /^(localhost|127\.[\d.]+|\[::1\])$/.test(url.hostname));
  if (isHere) url.hostname = location.hostname;
  return `${url.origin}${url.pathname}`;
}
