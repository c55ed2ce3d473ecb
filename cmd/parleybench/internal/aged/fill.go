package aged

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"parley/core/replica"
	"parley/internal/testing/slacktest"
	"parley/realnet/client"
)

// fill imports a generated Slack export into a single server in dir/n1, unless an earlier run did. It resumes an
// interrupted import.
func (s *workspace) fill(ctx context.Context, messages int, log io.Writer) error {
	marker := filepath.Join(s.dir, "filled")
	if _, err := os.Stat(marker); err == nil {
		return nil
	}
	fmt.Fprintf(log, "importing %d messages into %s\n", messages, s.dir)
	if err := errors.Join(s.importHistory(ctx, messages), s.close()); err != nil {
		return err
	}
	return os.WriteFile(marker, nil, 0o600)
}

func (s *workspace) importHistory(ctx context.Context, messages int) error {
	n1, err := s.newServer("n1")
	if err != nil {
		return err
	}
	export := filepath.Join(s.dir, "slack.zip")
	defer os.Remove(export)
	defer os.RemoveAll(filepath.Join(s.dir, "client"))
	if _, err := slacktest.WriteFile(export, messages); err != nil {
		return err
	}
	if err := n1.start(ctx, "init", "--serve", "--login-policy", "multi", "--send-rate", "0"); err != nil {
		return err
	}
	if _, err := n1.operate(ctx, "import", "slack", export, "--no-invites", "--skip-files"); err != nil {
		return err
	}
	c, err := n1.signIn(ctx, "person0")
	if err != nil {
		return err
	}
	return n1.awaitIndex(ctx, c)
}

// awaitIndex waits until the search index covers every message.
func (s *server) awaitIndex(ctx context.Context, c *client.Client) error {
	if !s.site.hasSearch {
		return nil
	}
	applied := s.status(ctx).GetApplied()
	err := s.await(ctx, "the search index", func() bool {
		r, err := requireOK(c.Ask(ctx, replica.Search{Words: commonWord, Limit: 1}, false))
		return err == nil && uint64(r.Found.Indexed) >= applied
	})
	return errors.Join(err, s.awaitIdle(ctx))
}
