package departure

import (
	"context"
	"fmt"
	"slices"

	"parley/core/chat"
)

// BotHooks holds the webhooks of the bots whose tokens were, or may have been, issued to an account. The user
// could have created these webhooks with such a token.
type BotHooks struct {
	hooks     []chat.Hook
	unchecked []string // bots whose webhooks couldn't be listed
}

// FindBotHooks looks up the webhooks of each such bot. ask returns nil if the cluster doesn't respond. The remaining
// bots are then reported as unchecked, so that timeouts don't accumulate.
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

// Notes returns lines that list the webhooks and how to replace them. name is the account being offboarded.
func (h BotHooks) Notes(name string, command CommandFormatter) (lines []string) {
	if len(h.hooks) > 0 {
		names := each(h.hooks, func(hook chat.Hook) string { return hookName(hook) + " (of " + hook.Maker + ")" })
		lines = append(lines,
			fmt.Sprintf("These webhooks belong to bots, but %s may know their URLs: %s. To replace a URL: parley hook take ROOM NAME --new-url",
				name, list(names)))
	}
	if len(h.unchecked) > 0 {
		lines = append(lines,
			fmt.Sprintf("the webhooks of these bots could not be listed, and %s may know their URLs: %s. To see them: %s",
				name, list(h.unchecked), command("user offboard BOT --dry-run")))
	}
	return lines
}
