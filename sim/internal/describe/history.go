package describe

import (
	"parley/core/chat"
	"parley/core/session"
	lin "parley/linearizability"
	"parley/linearizability/transcribe"
)

// Call is a command in the words of a history. A device that it ends has the name that Device gives it.
func Call(cmd chat.Command) lin.Event {
	e := transcribe.Command(cmd)
	if c, ok := cmd.(chat.EndDevices); ok && !c.All {
		e.To = Device(session.DeviceID(c.Device))
	}
	return e
}
