package realnet

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"parley/core/chat"
	"parley/realnet/internal/pages"
	"parley/realnet/wire"
)

// FactorsOf lists an account's second factors, so that the web app can prompt for one that the user has. Call it only
// after the account's password or reset link has been accepted. The list is empty if no majority responds.
func (g *Gateway) FactorsOf(ctx context.Context, name string) []chat.Factor {
	list, _ := readChat(ctx, g.server, func(s *chat.State) []chat.Factor {
		if uid, found := s.Lookup(cmp.Or(s.Mail().OwnerOf(name), name)); found {
			return s.Factors(uid).List
		}
		return nil
	})
	return list
}

// describePasskeys adds to the leader's status the users whose passkeys were registered under a host name that the web
// app no longer has. Without HTTPS the check is skipped, because a proxy may serve the web app under any name.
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
	reply.StrandedPasskeys = fmt.Sprintf("the passkeys of %s were created for %s and don't work at %s",
		some(people), some(madeAt), hosts[0])
}
