package departure

import "parley/cmd/internal/overview"

// HeldNote tells a person at a terminal about the bot messages that an offboarding has held.
func HeldNote(items uint64) string {
	return "held " + overview.Count(int(items), "scheduled bot message") +
		" for review. Sign in as the bot with its new token and run parley later"
}
