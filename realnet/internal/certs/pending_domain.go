package certs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"parley/core/chat"
	"parley/internal/sys/bounded"
	"parley/internal/sys/durable"
	"parley/realnet/internal/datadir"
)

// A domain that is passed to init or serve is stored in a file until the cluster has committed it. That requires a
// majority, and the server may restart in the meantime.

func requestFile(dir string) string { return filepath.Join(dir, "domain-request.json") }

// SavePendingDomain saves cmd in dir, so that the server proposes it the next time it starts.
func SavePendingDomain(dir string, cmd chat.SetDomain) error {
	text, _ := json.MarshalIndent(cmd, "", "  ") // marshalling plain data can't fail
	return datadir.ReplaceFile(requestFile(dir), append(text, '\n'))
}

// PendingDomain returns the command that is pending in dir, or nil if there is none.
func PendingDomain(dir string) (*chat.SetDomain, error) {
	text, err := bounded.ReadFile(requestFile(dir), bounded.Record)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	cmd := new(chat.SetDomain)
	if err := json.Unmarshal(text, cmd); err != nil {
		return nil, fmt.Errorf("read %s: %w", requestFile(dir), err)
	}
	if cmd.AccountKey == "" { // even a command that turns the domain off has a key
		return nil, fmt.Errorf("read %s: it is incomplete", requestFile(dir))
	}
	return cmd, cmd.Check()
}

// TakeRequest proposes the command that is pending in the server's directory, and retries until it is committed or ctx
// is cancelled.
func (c *Cluster) TakeRequest(ctx context.Context) {
	const topic = "domain request"
	cmd, err := PendingDomain(c.Dir)
	if err != nil {
		c.Warn(topic, fmt.Sprintf(
			"ignoring the requested domain: %v. Start the server once with --domain NAME, or --domain off",
			err,
		))
	}
	if cmd == nil || err != nil {
		return
	}
	c.pendingRequest.Store(cmd)
	for {
		c.CatchUp(ctx)
		if ctx.Err() != nil {
			return
		}
		if _, err := c.Propose(ctx, *cmd); err == nil {
			break
		}
		sleepOrWake(ctx, 250*time.Millisecond, nil)
	}
	c.pendingRequest.Store(nil)
	c.Warn(topic, "")
	if err := errors.Join(os.Remove(requestFile(c.Dir)), durable.SyncDir(c.Dir)); err != nil {
		c.Log.Warn("the next start will set the domain again", "err", err)
	}
}
