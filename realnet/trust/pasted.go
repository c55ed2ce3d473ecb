package trust

import "parley/realnet/internal/pasted"

// TokenState says how much of a token a text has.
type TokenState = pasted.State

// The states of a token, from least to most.
const (
	NoToken      = pasted.Absent
	PartialToken = pasted.Partial // it begins like one
	// an invite without a code, or one that is wrapped just before its code or another key
	CodelessToken = pasted.Codeless
	WholeToken    = pasted.Complete // nothing can follow
)

// FindToken finds an invite, its link or a server's token in a text that a mail program has wrapped or quoted. The
// parsers do that by themselves. A program that reads lines calls it to learn whether it needs another one.
func FindToken(text string) (string, TokenState) { return pasted.Find(text) }
