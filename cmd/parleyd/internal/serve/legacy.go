package serve

import "parley/core/chat"

// legacyFlag is the value of --no-legacy. If the flag is repeated, its values accumulate.
type legacyFlag struct{ chat.LegacySet }

func (*legacyFlag) Type() string { return "list" }

func (f *legacyFlag) Set(list string) error {
	set, err := chat.ParseLegacySet(list)
	f.LegacySet |= set
	return err
}
