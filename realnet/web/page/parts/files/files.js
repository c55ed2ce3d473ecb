// Renders attachments as images, media players or cards, in the placeholders that chat/attachments.js has laid out. It
// also renders profile photos and the rows of a file list.

/** @import { Child } from '../../lib/dom.js' */
/** @import { IsErased } from '../../lib/state.js' */
/** @import { Shared } from '../../chat/attachments.js' */
import { button, el, fill, icon } from '../../lib/dom.js';
import { size } from '../../lib/numbers.js';
import { on } from '../../lib/state.js';
import { kindOf } from '../../chat/attachments.js';
import { mayOpenAsPDF, openPDF } from './pdf.js';
import { DOWNLOAD, downloadLink, evict, isFinal, loadInto, readBeginning } from './source.js';
import { mayBeText, renderTextFile } from './text_file.js';
import { pictureButton } from './viewer.js';

export { drawPreview } from './link_preview.js';
export { downloadLink, saveFile } from './source.js';

const PREVIEW_PX = 800; // the maximum dimension of a server-generated preview
// The largest GIF, in bytes, that animates inline. A larger one animates only in the viewer.
const MAX_ANIMATION = 8 << 20;
const NO_PICTURE = 'No preview available';
const NEW_TAB = 'M8 4H4v12h12v-4M11.5 4H16v4.5M16 4l-7 7';

const ICONS = {
  other: 'M5 2.5h6l4 4v11H5zM11 2.5v4h4M7.5 11h5M7.5 14h5',
  picture: 'M3 4h14v12H3zM3 14l4-4 4 4 2-2 4 3M13 7.5v.2',
  audio: 'M8 15V4l8-1.5V13M8 15a2 2 0 1 1-4 0 2 2 0 0 1 4 0M16 13a2 2 0 1 1-4 0 2 2 0 0 1 4 0',
  video: 'M2.5 5h10v10h-10zM12.5 9l5-3v8l-5-3',
  problem: 'M10 3l8 14H2zM10 8.5v4M10 14.7v.1',
};

/**
 * The displayed attachment lists, keyed by message and files.
 * @type {Map<string, HTMLElement>}
 */
const lists = new Map();
/**
 * The failed loads to retry on the next connection.
 * @type {Set<() => unknown>}
 */
const retries = new Set();
/**
 * Maps the key of each file that this tab has displayed to its message.
 * @type {Map<string, Parameters<IsErased>[0]>}
 */
const messages = new Map();
let sweeping = 0;

/**
 * showFiles renders a message's attachments into list. If the message is being re-rendered, it returns the previous
 * list element instead. Reusing it keeps media playing, because a browser continues playback if the element is back in
 * the document before the script ends.
 * @param {HTMLElement} list
 * @param {Shared} m
 * @param {string} id the ID of the message's element
 */
export function showFiles(list, m, id) {
  const key = id + JSON.stringify(m.files);
  const old = lists.get(key);
  if (old && !old.isConnected && !list.isConnected) return old;
  lists.set(key, list);
  for (const f of m.files) messages.set(f.key, { conversation: m.conversation, seq: m.seq, author: m.author });
  sweeping ||= setTimeout(() => {
    sweeping = 0;
    for (const [other, node] of lists) if (!node.isConnected) lists.delete(other);
  });
  list.querySelectorAll('li').forEach((box, i) => showFile(box, m.files[i], m, `${id}-file${i}`));
  return list;
}

/**
 * @param {HTMLElement} box
 * @param {Received.File} f
 * @param {Shared} m
 * @param {string} id the ID prefix of the file's controls, which lets them keep the focus
 */
function showFile(box, f, m, id) {
  const kind = kindOf(f);
  /** @param {Child[]} content */
  function show(...content) {
    const hadFocus = box.contains(document.activeElement);
    // The controls are tab stops only while their message has the focus. A reported message is shown outside a timeline
    // and has no article element, so its controls always are.
    const isSelected = box.closest('article')?.contains(document.activeElement) ?? true;
    /** @type {NodeListOf<HTMLElement>} */
    const controls = fill(box, content).querySelectorAll('a, button, audio, video');
    controls.forEach((node, i) =>
      Object.assign(node, { id: `${id}-${i}`, tabIndex: isSelected ? 0 : -1 }).classList.add('roving'),
    );
    if (hadFocus) (controls[0] ?? box.closest('article'))?.focus({ preventScroll: true });
  }
  function retry() {
    retries.delete(retry);
    if (box.isConnected) showFile(box, f, m, id);
  }
  /** @param {string} code */
  function failed(code) {
    if (isFinal(code)) return show(renderMissing(f, code));
    if (!code) return show(renderCard(f, kind === 'picture' ? NO_PICTURE : 'This browser cannot play this file'));
    retries.add(retry);
    return show(button(describe(f, 'problem', 'Could not load. Try again'), retry, '.file'));
  }
  // If the preview of a large image fails, load the original, because a browser can decode images for which the server
  // lacks the memory or time. A small image without a preview is corrupt.
  /** @param {string} path */
  function showPicture(path) {
    const isLast = path === f.key || Math.max(f.width, f.height) <= PREVIEW_PX;
    const image = el('img', { alt: f.name, loading: 'lazy', decoding: 'async' });
    show(
      pictureButton(
        f,
        m,
        loadInto(image, path, (code) => (code || isLast ? failed(code) : showPicture(f.key))),
      ),
    );
  }
  if (f.lost) show(renderMissing(f, 'E_FILE_LOST'));
  else if (kind === 'other' && mayBeText(f))
    show(renderTextFile(f, describe(f, 'other', factsOf(f)), downloadButton(f)));
  else if (kind === 'other' && mayOpenAsPDF(f)) show(renderPDF(f));
  else if (kind === 'other') show(renderCard(f, whyNoPicture(f)));
  else if (kind === 'picture') showPicture(previewOf(f));
  else show(loadInto(renderPlayer(f, kind === 'audio' ? 'audio' : 'video'), f.key, failed), renderCard(f));
}

/** @param {Received.File} f */
function previewOf(f) {
  const moves = f.type === 'image/gif' && f.size <= MAX_ANIMATION && Math.max(f.width, f.height) <= PREVIEW_PX;
  return moves && !matchMedia('(prefers-reduced-motion)').matches ? f.key : `${f.key}/preview`;
}

/**
 * whyNoPicture returns the note for an image file that is shown as a card without a preview.
 * @param {Received.File} f
 */
function whyNoPicture(f) {
  if (f.width && f.type.startsWith('image/')) return 'Too large to preview';
  return /\.(png|jpe?g|gif|webp)$/i.test(f.name) ? NO_PICTURE : '';
}

// A media player requests nothing from the server until it scrolls into view.
const inSight = new IntersectionObserver((entries) => {
  for (const { target, isIntersecting } of entries) {
    if (!isIntersecting) continue;
    Object.assign(target, { preload: 'metadata' });
    inSight.unobserve(target);
  }
});

/** @param {Received.File} f @param {'audio' | 'video'} kind */
function renderPlayer(f, kind) {
  const player = el(kind, { controls: true, preload: 'none', ariaLabel: f.name });
  player.toggleAttribute('playsinline', kind === 'video');
  // On a phone, a tap on the message would otherwise open its actions.
  player.onclick = (event) => event.stopPropagation();
  player.onplay = () => {
    for (const other of /** @type {NodeListOf<HTMLMediaElement>} */ (document.querySelectorAll('audio, video')))
      if (other !== player) other.pause();
  };
  inSight.observe(player);
  return player;
}

/**
 * factsOf returns a file's extension and size. The extension is repeated here because a long name is truncated.
 * @param {Received.File} f
 */
const factsOf = (f) =>
  [f.name.match(/.\.([a-z0-9]{1,8})$/i)?.[1].toUpperCase(), size(f.size)].filter(Boolean).join(' · ');

/** @param {Received.File} f @param {keyof typeof ICONS} kind @param {Child} facts */
const describe = (f, kind, facts) => [
  el('span.file-icon', icon(ICONS[kind])),
  el('span.file-words', el('b', { title: f.name }, el('bdi', f.name)), ' ', el('small', facts)),
];

/** @param {Received.File} f */
const iconOf = (f) => /** @type {keyof typeof ICONS} */ (f.type.startsWith('image/') ? 'picture' : kindOf(f));

/** @param {Received.File} f */
const renderCard = (f, note = '') =>
  Object.assign(
    downloadLink(
      f,
      el('span.unseen', 'Download '),
      describe(f, iconOf(f), note ? `${size(f.size)} · ${note}` : factsOf(f)),
      icon(DOWNLOAD),
    ),
    { className: 'file' },
  );

/** @param {Received.File} f */
const renderPDF = (f) =>
  el(
    'div.text-card',
    button([el('span.unseen', 'Open '), describe(f, 'other', factsOf(f)), icon(NEW_TAB)], () => openPDF(f), '.file'),
    downloadButton(f),
  );

/** @param {Received.File} f */
const downloadButton = (f) =>
  Object.assign(downloadLink(f, icon(DOWNLOAD)), {
    className: 'file-action',
    ariaLabel: `Download ${f.name}`,
    title: 'Download',
  });

/** @param {Received.File} f @param {string} code */
const renderMissing = (f, code) =>
  el(
    'div.file.missing',
    describe(
      f,
      'problem',
      code === 'E_FILE_LOST' ? 'Lost: no server has this file' : 'This file is no longer available',
    ),
  );

/**
 * renderListed renders a row in a conversation's file list.
 * @param {Received.File} f
 * @param {Partial<HTMLAnchorElement>} link the link to the file's message
 * @param {Child} origin the sender and date
 */
export function renderListed(f, link, origin) {
  const [tile, words] = describe(f, f.lost ? 'problem' : iconOf(f), [f.lost ? 'Lost' : size(f.size), ' · ', origin]);
  if (kindOf(f) === 'picture') cover(tile, `${f.key}/preview?square`);
  return el('li', el(f.lost ? 'a.file.missing' : 'a.file', link, tile, words), !f.lost && downloadButton(f));
}

/**
 * fetchCopy downloads an attachment so that it can be sent again in another message.
 * @param {Received.File} f
 */
export const fetchCopy = async (f) => new File([await readBeginning(f, f.size)], f.name, { type: f.type });

/**
 * showPhoto replaces an avatar's initial with a photo.
 * @param {HTMLElement} avatar
 * @param {string} key
 */
export const showPhoto = (avatar, key) => cover(avatar, `${key}/preview?square`);

/**
 * cover replaces a node's letter or icon with an image once the image has loaded.
 * @param {HTMLElement} node
 * @param {string} path
 */
function cover(node, path) {
  const image = el('img.file-cover', { alt: '', loading: 'lazy' });
  const retry = () => image.isConnected && load();
  const load = () => loadInto(image, path, (code) => code && !isFinal(code) && retries.add(retry));
  image.onload = () => {
    image.classList.add('arrived');
    if (image.parentNode === node) for (const other of [...node.childNodes]) if (other !== image) other.remove();
  };
  node.querySelector('img')?.remove();
  node.append(load());
  // Show a cached image immediately, so that the letter doesn't flash.
  if (image.complete && image.naturalWidth) image.classList.add('arrived');
}

/** @param {IsErased} isErased */
function evictAll(isErased) {
  for (const [key, m] of messages) if (isErased(m) && messages.delete(key)) evict(key);
}

on('erased', evictAll);
on(
  'push',
  ({ message: gone }) => gone?.unsent && evictAll((m) => m.conversation === gone.conversation && m.seq === gone.seq),
);

on('online', () => {
  const due = [...retries];
  retries.clear();
  for (const retry of due) retry();
});
