// The entry point of the dialogs for users, bots, webhooks, rooms and the user's own account. chat/people.js loads this
// folder.

export { allowSeveralDevices, deleteAccount, showAccount } from './account.js';
export { addPeople } from './adding.js';
export { nameAfterDeletion, renderConsequences, stepsElsewhere, tryBelongings } from './belongings.js';
export { showCard } from './card.js';
export { chooseRecipients, showDirectory } from './choosing.js';
export { afterLeaving } from './consequences.js';
export { renderDetails } from './details.js';
export { listDevices, showDevices } from './devices.js';
export { closeConversation } from './listing.js';
export { addPeopleTo, hasOwner, renderMembers } from './members.js';
export { drawToken, pauseOf, renderHook, resumeBot, showSecret } from './programs.js';
export { reviewAfterReset } from './reset_review.js';
export { Revocation, confirmRevocation } from './revocation.js';
export { dangerZone, renderErasure, renderRoomSettings, setting } from './room_settings.js';
export { browseRooms, createRoom } from './rooms.js';
export { setStatus } from './status_presets.js';
export { describeStopped, findStopped, refreshStopped, renderPaused, showStopped } from './stopped.js';
export { explainUnusedInvite } from './unused_invite.js';
export { editUserGroup, showUserGroup, showUserGroups } from './usergroup_dialogs.js';
