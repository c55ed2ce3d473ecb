package departure

import (
	"context"
	"fmt"
	"slices"

	"parley/core/chat"
)

// BotHooks holds the webhooks of the bots whose tokens an account got, or may have got. Offboarding leaves them alone,
// although the account could have made them with such a token.
type BotHooks struct {
	hooks     []chat.Hook
	unchecked []string // the bots about which no answer came
}

// FindBotHooks asks for the belongings of each bot. ask gives nil if it gets no answer. Then the remaining bots are
// only named, so that timeouts do not add up.
func FindBotHooks(
	ctx context.Context, b *chat.Belongings, ask func(ctx context.Context, name string) *chat.Belongings,
) (found BotHooks) {
	bots := slices.Clone(b.Bots)
	if b.Admin {
		bots = append(bots, b.OtherBots...)
	}
	bots = slices.DeleteFunc(bots, func(name string) bool { return name == b.Name })
	for i, name := range bots {
		bot := ask(ctx, name)
		if bot == nil {
			found.unchecked = bots[i:]
			break
		}
		found.hooks = append(found.hooks, bot.Hooks...)
	}
	return found
}

// Notes names the webhooks and the remedy. name is the account that leaves.
func (h BotHooks) Notes(name string, command Speller) (lines []string) {
	if len(h.hooks) > 0 {
		names := each(h.hooks, func(hook chat.Hook) string { return hookName(hook) + " (of " + hook.Maker + ")" })
		lines = append(lines,
			fmt.Sprintf("bots keep these webhooks, and %s may know their URLs: %s. To replace one: parley hook take ROOM NAME --new-url",
				name, list(names)))
	}
	if len(h.unchecked) > 0 {
		lines = append(lines,
			fmt.Sprintf("the webhooks of these bots could not be listed, and %s may know their URLs: %s. To see them: %s",
				name, list(h.unchecked), command("user offboard BOT --dry-run")))
	}
	return lines
}
