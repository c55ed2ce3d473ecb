package e2e

// What people and scripts see of line mode, byte for byte.
const (
	askDoor      = "Enter 1|{Username} to sign up or 2|{Username} to log in: "
	askSecret    = "Password: "
	commands     = `Commands: \send, \logout, \list, \delete.`
	elsewhere    = "You are already logged in elsewhere."
	invalidInput = "Invalid input."

	// It switches the terminal to these modes, and back.
	modesOn  = "\x1b[?1l\x1b[?2004h"
	modesOff = "\x1b[?2004l"
)
