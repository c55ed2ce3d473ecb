// Maps feature levels (core/chat/level.go) to named capabilities. Other modules ask for the capability that they need.
//
// A server's hello reports two levels, which differ during an upgrade. Both can change while a tab is open, because
// of an upgrade or a failover, so don't cache the result of supports.

import { state } from './state.js';

/** @typedef {keyof typeof CAPABILITIES} Capability */

/**
 * known requires that the connected server's version knows a level, even if the cluster has not enabled it yet.
 * That is enough for queries, and for commands that may be rejected with E_OLDER_SERVER. An older server would
 * misread the call or silently ignore its new fields.
 * @param {number} level
 */
const known = (level) => () => state.hello.level >= level;

/**
 * inForce requires that the whole cluster has enabled a level.
 * It is false for version 0.2, whose hello has no levelInForce.
 * @param {number} level
 */
const inForce = (level) => () => state.hello.levelInForce >= level;

const CAPABILITIES = {
  bots: known(7), // creating and managing bot accounts
  fileList: known(7),
  formerRoomNames: known(7), // finding a room by an earlier name
  groupConversations: known(7),
  guests: known(7),
  longRoomNames: known(7), // up to 80 characters, in any script
  mentionList: known(7),
  olderServerError: known(7), // version 0.2 responds to an unknown call with E_BAD_REQUEST instead
  pins: known(7),
  profiles: known(7), // display names, photos and the directory
  reactions: known(7),
  roomSettings: known(7),
  searchFilters: known(7), // from:, in:, before: and after:
  threads: known(7),
  typing: known(7),
  webhooks: known(7),
  broadcasts: inForce(7), // @channel, @here and quoted replies count as mentions
  changePreviews: inForce(7), // describing the consequences of a change before it is confirmed
  erasure: inForce(7), // reporting and removing messages, and retention policies
  // Notification settings are stored with the account instead of in the browser.
  notificationSettings: inForce(7),
  uploads: inForce(7),
  warningRoom: inForce(7), // #parley is the administrators' room, rather than an ordinary one

  belongings: known(8), // listing an account's rooms, bots and webhooks
  addedBadge: inForce(8), // the badge on a room that the user was added to can be cleared
  archivedRoomList: inForce(8),
  choices: inForce(8), // stars, saved messages and other preferences stored with the account
  cleanupKeepsPrivateRooms: inForce(8), // cleanup keeps private rooms and group DMs
  guestRemovalWithoutOwner: inForce(8), // a member who adds a guest to a room without an owner can remove the guest
  offboarding: inForce(8),
  quietDays: inForce(8),
  roomOptions: inForce(8),
  signInMethods: inForce(8), // SSO, passkeys and one-time codes
  suspendedOwnersIgnored: inForce(8), // a room whose owners are all suspended has no owner
  webhookTakeover: inForce(8),

  forgivingSearch: known(9), // search matches more than whole words
  // Search supports has:, is:, with: and other filters, and excluding words.
  moreSearchFilters: known(9),
  pinsInRetentionPreview: known(9),
  // The offboarding preview shows which of the user's rooms the account that takes them over is already in.
  successorPreview: known(9),
  botSettings: inForce(9),
  demotionLeavesWarningRoom: inForce(9), // servers remove a demoted administrator from #parley
  markThreadUnread: inForce(9),
  refusedAddresses: inForce(9), // blocking an offboarded user's SSO address

  negatedSearchFilters: known(10), // the -from: and -in: search filters
  searchAliases: known(10),
  // A bot can select its events, have unlimited retries and use the API of version 0.4.
  botEventOptions: inForce(10),
  clusterLinks: inForce(10), // every tab understands links that name their cluster
  customEmoji: inForce(10),
  reminders: inForce(10),
  scheduledMessages: inForce(10),
  statusExpiry: inForce(10),
  userGroups: inForce(10),

  // In a search, -word excludes the forms of that word rather than every word with that prefix.
  excludedForms: known(11),
  partialSearch: known(11), // a slow search returns its results so far
  unreadThreads: known(11), // the server can list only the unread threads
  // Listing the unread threads is fast, however many threads the user follows.
  threadIndex: inForce(11),
  roomReminders: inForce(11), // owners manage a room's recurring reminders, and an occurrence can be skipped
  // An account's scheduled messages and reminders can be held for review.
  holds: inForce(11),
  legacyOptions: inForce(11), // older bots and webhooks can keep their behaviour
  repeatIntervals: inForce(11), // reminders that skip weeks or months
  sections: inForce(11), // custom sidebar sections

  mailFailures: inForce(12), // administrators can list failed emails

  reportsHiddenFromSubject: known(13),
  // An account's belongings include its scheduled items, email address, rooms and the shared invites.
  revocationPreview: known(13),
  // Revoking access pauses webhooks and bots, holds scheduled messages and revokes shared invites.
  pauses: inForce(13),
  reportedText: inForce(13), // a report keeps the text that was reported
  reservedNames: inForce(13), // a deleted account's name is reserved unless anyone can sign up
};

/** @type {(capability: Capability) => boolean} */
export const supports = (capability) => CAPABILITIES[capability]();
