// The entry point for the composer's link previews, and for rarely used dialogs that manage the team's emoji and clean
// up rooms. Some are open to members, but only an administrator's browser fetches them in the background, because the
// folder's name starts with "admin".

export { cleanRooms, leaveRooms } from './cleanup.js';
export { PreviewField, keptPreviewLine } from './link_preview.js';
export { manageEmoji } from './team_emoji.js';
