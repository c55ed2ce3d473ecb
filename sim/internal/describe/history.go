package describe

import (
	"parley/core/chat"
	"parley/core/session"
	lin "parley/linearizability"
	"parley/linearizability/transcribe"
)

// Call converts a command into a history event. If the command signs out a device, the event names it as Device does.
func Call(cmd chat.Command) lin.Event {
	e := transcribe.Command(cmd)
	if c, ok := cmd.(chat.EndDevices); ok && !c.All {
		e.To = Device(session.DeviceID(c.Device))
	}
	return e
}
