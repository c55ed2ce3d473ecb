package web

// The web app generates some error codes that no server sends. They are documented here because
// docs/reference/errors.md is generated from Go comments, including the paragraphs below.

// E_OFFLINE means that the web app is not connected to a server, and the action cannot be queued.
// Not applied: try again when you are back online.

// E_CANCELLED means that a command in the web app's outbox was cancelled, or its password is no longer available.
// Not applied: submit the command again if you still need it.

// E_UNKNOWN means that the web app cannot determine a command's outcome, for example because it was signed out.
// Unknown: check the conversation before you try again.

// E_UPLOAD means that the web app could not upload an attachment. The reason appears next to the message.
// Not applied: fix the cause and send the message again.

// E_RESTORED means that this message, or the message that a command refers to, was lost when a backup was restored.
// Lost: resend the message if you still need it.

// E_WENT_BACK means that this message, or the message that a command refers to, was lost in a rollback.
// Lost: resend the message if you still need it.
