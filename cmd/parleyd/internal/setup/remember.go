package setup

import (
	"slices"

	"parley/internal/server/remembered"
)

var (
	// WebFlags lists the flags that configure where and how the web app is served.
	WebFlags = []string{"web", "web-cert", "web-key", "web-url", "web-name"}
	// PortFlags lists the flags for optional listeners. If the server can't listen on such an address, it runs without
	// it and keeps retrying.
	PortFlags = []string{"web", "metrics", "domain-listen"}
	// AddressFlags lists all remembered flags that determine where a server is reached.
	AddressFlags = slices.Concat([]string{"listen"}, WebFlags, PortFlags[1:])
)

// Remembered holds the settings that a server keeps across restarts.
type Remembered = remembered.Settings

// A remembered flag also accepts these special values.
const (
	Off     = remembered.Off
	Default = remembered.Default
)

// These are short names for the functions of package remembered.
var (
	RememberedFile = remembered.File
	Recall         = remembered.Load
	Remember       = remembered.Update
	Absolute       = remembered.Absolute
)
