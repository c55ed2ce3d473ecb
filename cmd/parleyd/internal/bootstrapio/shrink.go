package bootstrapio

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"parley/realnet/wire"
)

// VotersOutside returns the names of the voters whose addresses aren't in keep. It queries the servers at keep and
// others, and trusts the one with the newest membership. answered is false if none responded.
func VotersOutside(ctx context.Context, keep, others []string) (names []string, answered bool) {
	all := slices.Concat(keep, others)
	statuses := make([]*wire.StatusReply, len(all))
	var calls sync.WaitGroup
	for i, address := range all {
		calls.Go(func() { statuses[i] = serverStatusAt(ctx, address, callTimeout) })
	}
	calls.Wait()
	var newest *wire.StatusReply
	for _, s := range statuses {
		if newest == nil || s.GetMembersIndex() > newest.GetMembersIndex() {
			newest = s
		}
	}
	for _, m := range newest.GetMembers() {
		stays := false
		for i, address := range keep {
			stays = stays || hasAddress(m, address) || statuses[i].GetId() == m.GetId()
		}
		if !stays && !m.GetLearner() {
			names = append(names, fmt.Sprint("n", m.GetId()))
		}
	}
	return names, newest != nil
}
