package realnet

import (
	"context"
	"fmt"
	"strings"

	"parley/core/chat"
	"parley/realnet/internal/pages"
	"parley/realnet/wire"
)

// FactorsOf lists an account's second factors, so that a page can ask for one that the person has. The caller must
// have seen the account's password or reset link accepted. The list is empty if no majority answers.
func (g *Gateway) FactorsOf(ctx context.Context, name string) []chat.Factor {
	list, _ := readChat(ctx, g.server, func(s *chat.State) []chat.Factor {
		if uid, found := s.Lookup(name); found {
			return s.Factors(uid).List
		}
		return nil
	})
	return list
}

// describePasskeys has the leader name the people whose passkeys were made under another name of the page.
// Without HTTPS it does not know the name, because a proxy may serve the page under any.
func (l *loop) describePasskeys(reply *wire.StatusReply) {
	if reply.Role != wire.Role_ROLE_LEADER || reply.Mending != "" || !strings.HasPrefix(reply.Page, "https://") {
		return
	}
	hosts := []string{pages.Host(reply.Page)}
	for _, note := range l.pages.View().Notes {
		hosts = append(hosts, pages.Host(note.GetShared()), pages.Host(note.GetAddress()))
	}
	people, madeAt := l.machine.Chat().StrandedPasskeys(hosts)
	if len(people) == 0 {
		return
	}
	some := func(list []string) string {
		const most = 10
		if len(list) > most {
			return fmt.Sprintf("%s and %d more", strings.Join(list[:most], ", "), len(list)-most)
		}
		return strings.Join(list, ", ")
	}
	reply.StrandedPasskeys = fmt.Sprintf("the passkeys of %s were made at %s, and do not work at %s",
		some(people), some(madeAt), hosts[0])
}
