// Maps feature levels (core/chat/level.go) to named capabilities. Other modules ask for the capability that they need.
// Servers only serve clients from level 12, so the features up to that level need none.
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
 * @param {number} level
 */
const inForce = (level) => () => state.hello.levelInForce >= level;

const CAPABILITIES = {
  reportsHiddenFromSubject: known(13),
  // An account's belongings include its scheduled items, email address, rooms and the shared invites.
  revocationPreview: known(13),
  // Revoking access pauses webhooks and bots, holds scheduled messages and revokes shared invites.
  pauses: inForce(13),
  reportedText: inForce(13), // a report keeps the text that was reported
  protectedVotes: inForce(13), // an edit can't change the meaning of a vote
  slashCommands: inForce(13),
  reactionEvents: inForce(13), // bots can subscribe to reactions
  reservedNames: inForce(13), // a deleted account's name is reserved unless anyone can sign up
  inviteRooms: inForce(13),
  keywords: inForce(13),
  profileZones: inForce(13),
};

/** @type {(capability: Capability) => boolean} */
export const supports = (capability) => CAPABILITIES[capability]();
