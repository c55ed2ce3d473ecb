// The dialogs about people, programs, rooms and one's own account. people.js loads this file and the others named directory*.

export { allowSeveralDevices, showAccount } from './directory_account.js';
export { showCard } from './directory_card.js';
export { chooseRecipients, showDirectory } from './directory_choosing.js';
export { cleanRooms } from './directory_cleanup.js';
export { createBot, renderHook, renderTokenActions } from './directory_programs.js';
export { resetPassword, showForgotten } from './directory_reset.js';
export { renderErasure } from './directory_room_settings.js';
export { browseRooms, createRoom, renderRoom, showDetails } from './directory_rooms.js';
