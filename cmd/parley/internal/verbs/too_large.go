package verbs

import (
	"context"
	"fmt"

	"parley/core/chat"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
)

// explainTooLarge adds the size of body and the cluster's limit to err, if body exceeds the limit.
func explainTooLarge(ctx context.Context, s *cluster.Session, body string, err error) error {
	if !problem.HasCode(err, string(chat.TooLarge)) {
		return err
	}
	policy, unknown := s.Policy(ctx)
	if unknown != nil || policy.MaxBody == 0 || len(body) <= policy.MaxBody {
		return err
	}
	size := format.Size(int64(len(body)))
	limit := format.Size(int64(policy.MaxBody))
	if size == limit {
		size = format.Count(len(body), "byte")
		limit = format.Count(policy.MaxBody, "byte")
	}
	p := problem.From(err)
	p.Text = fmt.Sprintf("the message is too large: it is %s, and the limit is %s", size, limit)
	return p
}
