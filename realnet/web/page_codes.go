package web

// The scripts of the page make some codes of their own, which no server sends. They are explained here, and not in the scripts, because
// browsers load those with their comments. docs/reference/errors.md is generated from these paragraphs.

// E_OFFLINE means that the page has no connection to a server, and the action cannot wait for one.
// Not applied: try again when the connection is back.

// E_CANCELLED means that somebody cancelled a command in the page's outbox, or that the page has lost the password that it needs.
// Not applied: give the command again if you still want it.

// E_UNKNOWN means that the page cannot find out what became of a command, for example because the browser was signed out meanwhile.
// Unknown: look at the conversation before you repeat it.

// E_UPLOAD means that the page could not upload a file of a message. It shows the reason beside the message.
// Not applied: remove the cause, and send the message again.

// E_RESTORED means that the cluster was restored from a backup that lacks this message, or the message that a command is about.
// Lost: send it again if it still matters.

// E_WENT_BACK means that the servers were put back to an older copy that lacks this message, or the message that a command is about.
// Lost: send it again if it still matters.
