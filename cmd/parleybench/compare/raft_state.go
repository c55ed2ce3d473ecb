package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"parley/internal/sys/bounded"
)

// raftState is what one node reports about itself. Reading it involves no other node.
type raftState struct {
	term  uint64
	leads bool
}

func (c *cluster) parleyState(ctx context.Context, address string) (s raftState, err error) {
	text, err := c.fetch(ctx, "GET", "http://"+address+"/metrics")
	if err != nil {
		return s, err
	}
	s.leads = strings.Contains(string(text), "\nparley_is_leader 1\n")
	_, rest, _ := strings.Cut(string(text), "\nparley_term ")
	_, err = fmt.Sscan(rest, &s.term)
	return s, err
}

func (c *cluster) etcdState(ctx context.Context, address string) (raftState, error) {
	text, err := c.fetch(ctx, "POST", "https://"+address+"/v3/maintenance/status")
	if err != nil {
		return raftState{}, err
	}
	var status struct {
		Header struct {
			Member string `json:"member_id"`
		}
		Leader string
		Term   uint64 `json:"raftTerm,string"`
	}
	err = json.Unmarshal(text, &status)
	return raftState{status.Term, status.Leader == status.Header.Member}, err
}

// natsState describes the stream's Raft group, not the group for cluster metadata.
func (c *cluster) natsState(ctx context.Context, address string) (raftState, error) {
	const defaultAccount = "$G"
	text, err := c.fetch(ctx, "GET", "http://"+address+"/raftz?acc="+defaultAccount)
	if err != nil {
		return raftState{}, err
	}
	var accounts map[string]map[string]struct {
		State string
		Term  uint64
	}
	if err := json.Unmarshal(text, &accounts); err != nil {
		return raftState{}, err
	}
	for _, group := range accounts[defaultAccount] {
		return raftState{group.Term, group.State == "LEADER"}, nil
	}
	return raftState{}, errors.New("the stream has no Raft group")
}

func (c *cluster) fetch(ctx context.Context, method, url string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return nil, err
	}
	response, err := c.http.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", url, response.Status)
	}
	return bounded.ReadAll(response.Body, bounded.Journal)
}
