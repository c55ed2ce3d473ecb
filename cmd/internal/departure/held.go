package departure

import "parley/cmd/internal/overview"

// HeldNote returns the terminal note about scheduled bot messages that offboarding held for review.
func HeldNote(items uint64) string {
	return "held " + overview.Count(int(items), "scheduled bot message") +
		" for review. Sign in as the bot with its new token and run parley later"
}
