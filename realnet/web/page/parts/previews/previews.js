// Offers a preview of a draft's link, and adds it to the message (see core/chat/link_preview.go).
//
// parts/writing/link_watcher.js decides when a link is finished, and loads this file.
// An offer appears once it is complete and its image is uploaded, so sending never waits for it. Offers are not stored.

/** @import { Conversation } from '../../chat/conversations.js' */
/** @import { Draft } from '../../chat/drafts.js' */
import { afterClose, button, el, fill, icon, theDialog } from '../../lib/dom.js';
import { state } from '../../lib/state.js';
import { chosenServer } from '../../net/servers.js';
import { previewIn, withFiles } from '../../chat/attachments.js';
import { endsInCode } from '../../chat/markup.js';
import { uploading, withViews } from '../../chat/on_demand.js';
import { looksLikeCommand, whyTooLong, writtenIn } from '../../chat/submission.js';

/**
 * @typedef {object} Image
 * @property {string} src
 * @property {() => Attached} take returns the uploaded image
 * @property {() => void} discard
 */
/**
 * The preview of one link in a draft. It has no line while it is being fetched, or if that failed or the user removed it.
 * @typedef {{url: string, isFetching?: boolean, line?: string, image?: Image}} Offer
 */

const IMAGE_NAME = 'link-preview.jpg';
const IMAGE_LINE = `\n${withFiles('', [IMAGE_NAME])}`;
const MAX_FILES = 10;
// A card is sent only if it has been on the screen for this long.
const NOTICE_MS = 400;

/**
 * The offers by conversation and thread.
 * @type {Map<string, Offer>}
 */
const offers = new Map();

/**
 * fetchPreview asks only the current server, because a retry would fetch the link twice.
 * @param {string} url
 * @returns {Promise<{line?: string, image?: string}>}
 */
async function fetchPreview(url) {
  const response = await fetch(`${chosenServer().address}/api/preview`, {
    method: 'POST',
    credentials: 'include',
    body: JSON.stringify({ url }),
    signal: AbortSignal.timeout(20000),
  });
  return response.json();
}

/** @param {string} base64 @returns {Promise<Image>} */
async function uploadImage(base64) {
  const { attach, forget, uploadOf } = await uploading();
  const file = new File([Uint8Array.from(atob(base64), (c) => c.charCodeAt(0))], IMAGE_NAME, { type: 'image/jpeg' });
  const attached = attach(file);
  const upload = uploadOf(attached);
  await upload.stored().catch((error) => {
    forget(attached.id);
    throw error;
  });
  const src = URL.createObjectURL(file);
  return {
    src,
    take() {
      URL.revokeObjectURL(src);
      return upload.ending.signal.aborted ? attach(file) : attached; // a new tab deletes uploads that no draft lists
    },
    discard() {
      URL.revokeObjectURL(src);
      forget(attached.id);
    },
  };
}

// A PreviewField shows the preview that a composer's message will have.
export class PreviewField {
  #element = el('div.link-draft', { role: 'status' });
  #input;
  #linksIn;
  #key = ''; // the draft's key in offers
  /** @type {Draft} */
  #draft = { text: '' };
  #isRemovedFromEdit = false;
  #shown = ''; // the lines of the preview on the screen
  /** @type {Animation | undefined} */
  #fadeIn;

  /** @param {HTMLTextAreaElement} input @param {(text: string) => string[]} linksIn */
  constructor(input, linksIn) {
    this.#linksIn = linksIn;
    this.#input = input;
    input.after(this.#element);
  }

  /** @param {Conversation} c @param {number} root @param {Draft} draft */
  show(c, root, draft) {
    if (draft.edit?.message.index !== this.#draft.edit?.message.index) this.#isRemovedFromEdit = false;
    this.#key = `${c.name}/${root}`;
    this.#draft = draft;
    const offer = offers.get(this.#key);
    if (offer && !this.#linksIn(draft.text).includes(offer.url)) {
      offer.image?.discard();
      offers.delete(this.#key);
    }
    this.#render();
  }

  // hasDroppedPreview reports whether the message that is being edited has a preview which the composer doesn't show.
  hasDroppedPreview() {
    const { edit } = this.#draft;
    return Boolean(edit && previewIn(edit.message) && !this.#shown);
  }

  /**
   * take returns a function that adds the preview which the user has seen to a new message's draft.
   * @returns {((draft: Draft) => Draft) | undefined}
   */
  take() {
    const lines = this.#shown;
    if (this.#draft.edit) return undefined;
    const offer = offers.get(this.#key);
    if (!offer || !lines || this.#fadeIn?.playState !== 'finished') return undefined;
    offers.delete(this.#key);
    const image = offer.image?.take();
    return (draft) => ({
      ...draft,
      text: `${draft.text}\n${offer.line}`,
      files: image ? [image, ...(draft.files ?? [])] : draft.files,
    });
  }

  /** offer fetches the preview of the first link in a piece of text that the user has finished. @param {string} piece */
  async offer(piece) {
    const key = this.#key;
    const { text, edit } = this.#draft;
    const old = offers.get(key);
    if (edit || state.me.guest || old?.line || old?.isFetching) return;
    const url = this.#linksIn(piece).find((link) => link !== old?.url && this.#linksIn(text).includes(link));
    if (!url || !this.#mayHave('') || endsInCode(text.slice(0, this.#input.selectionEnd))) return;
    offers.set(key, { url, isFetching: true });
    const fetching = offers.get(key);
    const isWanted = () => offers.get(key) === fetching;
    const { line, image: bytes } = await fetchPreview(url).catch(() => ({ line: undefined, image: undefined }));
    const image = bytes && isWanted() ? await uploadImage(bytes).catch(() => undefined) : undefined;
    if (!isWanted()) return image?.discard();
    offers.set(key, { url, line, image });
    this.#render();
  }

  /** mayHave reports whether the draft can be sent with these lines of a preview. @param {string} lines */
  #mayHave(lines) {
    const draft = this.#draft;
    const text = writtenIn(draft);
    const hasTooManyFiles = !draft.edit && lines.endsWith(IMAGE_LINE) && draft.files?.length === MAX_FILES;
    // Without an image of its own, the preview would take the user's file for it.
    const hasNamesake = !draft.edit && draft.files?.[0].name === IMAGE_NAME;
    const isMessage = !text.startsWith('Poll: ') && !looksLikeCommand(draft, 0);
    return isMessage && !hasTooManyFiles && !hasNamesake && !whyTooLong(text + lines, draft);
  }

  // lines returns the lines of the preview that the draft has, or an empty string.
  #lines() {
    const { edit } = this.#draft;
    if (edit) {
      const [lines, url] = previewIn(edit.message) ?? [];
      return lines && !this.#isRemovedFromEdit && this.#linksIn(edit.text).includes(url) ? lines : '';
    }
    const offer = offers.get(this.#key);
    return offer?.line ? `\n${offer.line}${offer.image ? IMAGE_LINE : ''}` : '';
  }

  #render() {
    let lines = this.#lines();
    if (lines && !this.#mayHave(lines)) lines = '';
    if (lines === this.#shown) return;
    this.#shown = lines;
    this.#fadeIn = undefined;
    fill(this.#element);
    if (!lines) return;
    const edited = this.#draft.edit?.message;
    const src = edited ? undefined : offers.get(this.#key)?.image?.src;
    withViews(this.#element, ({ drawPreview }) => {
      if (this.#shown !== lines) return;
      const remove = button(icon('M5 5l10 10M15 5 5 15'), () => this.#remove(), '.icon');
      Object.assign(remove, { ariaLabel: 'Remove link preview', title: 'Remove link preview' });
      fill(this.#element, drawPreview(el('div'), edited ?? { body: lines }, src), remove);
      const fadeIn = (this.#fadeIn = this.#element.animate({ opacity: [0.5, 1] }, NOTICE_MS));
      // A dialog hides the card, and the one for scheduling sends the message as it closes.
      if (!theDialog().open) return;
      fadeIn.pause();
      afterClose(() => fadeIn.play());
    });
  }

  #remove() {
    const offer = offers.get(this.#key);
    if (this.#draft.edit) this.#isRemovedFromEdit = true;
    else if (offer) {
      offer.image?.discard();
      offers.set(this.#key, { url: offer.url });
    }
    this.#render();
    this.#input.focus();
  }
}
