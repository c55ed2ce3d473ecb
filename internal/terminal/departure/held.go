package departure

import (
	"fmt"

	"parley/core/chat"
	"parley/internal/terminal/overview"
)

// HeldNote returns the terminal note about scheduled bot messages that offboarding held for review.
func HeldNote(items uint64) string {
	return "held " + overview.Count(int(items), "scheduled bot message") +
		" for review. Sign in as the bot with its new token and run parley later"
}

// HoldNotes tells a person at a terminal about the bot messages that an offboarding will hold.
func HoldNotes(b *chat.Belongings, c chat.Offboard) []string {
	return each(toHold(b, c), func(bot chat.BotItems) string {
		return fmt.Sprintf("%s of the bot %s will be held for review",
			overview.Count(bot.Items, "scheduled message"), bot.Bot)
	})
}

func toHold(b *chat.Belongings, c chat.Offboard) []chat.BotItems {
	if c.KeepTokens {
		return nil
	}
	return b.BotItems
}

type heldItemJSON struct {
	Name string `json:"name"`
	Held uint64 `json:"held"`
}

func describeHolds(b *chat.Belongings, c chat.Offboard) (total uint64, bots []heldItemJSON) {
	bots = []heldItemJSON{}
	for _, bot := range toHold(b, c) {
		total += bot.Items
		bots = append(bots, heldItemJSON{bot.Bot, bot.Items})
	}
	return total, bots
}
