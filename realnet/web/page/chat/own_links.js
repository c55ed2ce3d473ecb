// Creates and recognises links into this Parley cluster. A forward is a link to a message on a line of its own.
// cmd/parley/internal/tui also parses these links.

/** @import { Line } from './markup.js' */
import { state } from '../lib/state.js';
import { knownServers } from '../net/servers.js';

export const TO_MESSAGE = /^#\/c\/(\d{1,15})(?:\/t(?:\/\d+)?)?\/(\d{1,15})$/;
const TO_PAGE = /^(https?:\/\/[^/?#]+)\/?(?:\?account=\d+|\?cluster=(\w+))?(#\/(?:c|to|admin)\/.+)/i;

// clusterMark returns the first four bytes of the cluster's ID, in hex. A restored cluster uses the ID of its original
// ancestor.
const clusterMark = () =>
  [...atob(state.hello.origin || state.hello.cluster || '').slice(0, 4)]
    .map((byte) => byte.charCodeAt(0).toString(16).padStart(2, '0'))
    .join('');

/**
 * wholeLink returns the absolute URL for a fragment. It includes the cluster's ID, because a reader can't know all of
 * the cluster's addresses.
 * @param {string} hash
 */
export const wholeLink = (hash) => new URL(`/?cluster=${clusterMark()}${hash}`, state.url).href;

/** @param {string} address */
const originOf = (address) =>
  address
    .toLowerCase()
    .replace(/\/$/, '')
    .replace(/\/(localhost|\[::1\])(?=:|$)/, '/127.0.0.1');

/**
 * ownHash returns a URL's fragment if the URL points into this cluster, under any of its addresses. Otherwise it
 * returns an empty string.
 * @param {string} url
 */
export function ownHash(url) {
  const [, origin, mark, hash] = url.match(TO_PAGE) ?? [];
  if (!hash) return '';
  const isOwn = mark
    ? mark === clusterMark()
    : [location.origin, state.url, ...knownServers()].map(originOf).includes(originOf(origin));
  return isOwn ? hash : '';
}

/**
 * forwardIn returns the URL fragment of the message that a line forwards, or an empty string.
 * @param {Line} line
 */
export function forwardIn({ kind, spans }) {
  const [link, other] = spans.filter((span) => span.text.trim());
  const hash = kind === 'text' && link?.kind === 'link' && !other ? ownHash(link.target) : '';
  return TO_MESSAGE.test(hash) ? hash : '';
}
