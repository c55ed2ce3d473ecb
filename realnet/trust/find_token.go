package trust

import "parley/realnet/internal/pasted"

// TokenState describes how complete the token in a text is.
type TokenState = pasted.State

// The states of a token, from least to most complete.
const (
	NoToken      = pasted.Absent
	PartialToken = pasted.Partial // starts like a token but is incomplete
	// CodelessToken is an invite without a code, or one that is wrapped just before its code or another key.
	CodelessToken = pasted.Codeless
	WholeToken    = pasted.Complete // a whole token that no further text can extend
)

// FindToken finds an invite, an invite link or a server token in text that an email program may have wrapped or quoted.
// The parsers do this automatically. A program that reads its input line by line calls FindToken to learn whether it
// needs another line.
func FindToken(text string) (string, TokenState) { return pasted.Find(text) }
