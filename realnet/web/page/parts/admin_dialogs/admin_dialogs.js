// The entry point for rarely used dialogs that manage the team's emoji and clean up rooms. Some are open to members, but
// only an administrator's browser fetches them in the background, because the folder's name starts with "admin".

export { cleanRooms, leaveRooms } from './cleanup.js';
export { manageEmoji } from './team_emoji.js';
