// Links into this Parley. A forward is such a link to a message, alone in a line. cmd/parley/internal/tui reads them too.

/** @import { Line } from './markup.js' */
import { supports } from '../lib/capabilities.js';
import { state } from '../lib/state.js';
import { knownServers } from '../net/servers.js';

export const TO_MESSAGE = /^#\/c\/(\d{1,15})(?:\/t(?:\/\d+)?)?\/(\d{1,15})$/;
const TO_PAGE = /^(https?:\/\/[^/?#]+)\/?(?:\?account=\d+|\?cluster=(\w+))?(#\/(?:c|to|admin)\/.+)/i;

// clusterMark is the beginning of the cluster's id, in hex. A restored cluster keeps that of its first ancestor.
const clusterMark = () =>
  [...atob(state.hello.origin || state.hello.cluster || '').slice(0, 4)]
    .map((byte) => byte.charCodeAt(0).toString(16).padStart(2, '0'))
    .join('');

/**
 * wholeLink names the cluster, because a reader cannot know all its addresses.
 * Below level 10 a reader's page may be an older one, which would take such a link for a stranger's.
 * @param {string} hash
 */
export const wholeLink = (hash) =>
  new URL(supports('clusterLinks') ? `/?cluster=${clusterMark()}${hash}` : `/${hash}`, state.url).href;

/** @param {string} address */
const originOf = (address) =>
  address
    .toLowerCase()
    .replace(/\/$/, '')
    .replace(/\/(localhost|\[::1\])(?=:|$)/, '/127.0.0.1');

/** ownHash gives the place that a link names in this Parley, under any of its addresses. @param {string} url */
export function ownHash(url) {
  const [, origin, mark, hash] = url.match(TO_PAGE) ?? [];
  if (!hash) return '';
  const isOwn = mark
    ? mark === clusterMark()
    : [location.origin, state.url, ...knownServers()].map(originOf).includes(originOf(origin));
  return isOwn ? hash : '';
}

/** forwardIn gives the place of the message that a line forwards, if it does. @param {Line} line */
export function forwardIn({ kind, spans }) {
  const [link, other] = spans.filter((span) => span.text.trim());
  const hash = kind === 'text' && link?.kind === 'link' && !other ? ownHash(link.target) : '';
  return TO_MESSAGE.test(hash) ? hash : '';
}
