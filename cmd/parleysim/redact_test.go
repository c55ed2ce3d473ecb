package main

import (
	"fmt"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/store"
)

// The replay of an input log shows no key, whichever input or output carries it. It still says what happened.
func TestReplayShowsNoKeys(t *testing.T) {
	const key = "PRIVATE"
	order := chat.ByOperator{Seq: 7, Command: chat.UpdateOrder{Name: "chat.example.com", Key: key}}
	entries := []raft.Entry{{Index: 3, Data: []byte(key)}}
	table := store.Catalogue()[0]
	for want, value := range map[string]any{
		`chat.UpdateOrder {Name:"chat.example.com" Key:(7 bytes)}`: replica.Calls{
			List: []replica.Call{{Command: order}},
		},

		"Device:0100": replica.Calls{
			List: []replica.Call{{Device: [16]byte{1}, Command: chat.SetDomain{AccountKey: key}}},
		},
		"Seq:7": replica.Peer{Message: &replica.PeerMessage{Operator: &order}},
		"with 3…3": replica.Peer{
			Message: &replica.PeerMessage{Raft: &raft.Message{Kind: raft.Append, Entries: entries}},
		},
		"Data:(7 bytes)": replica.Loaded{Data: []byte(key)},
		"Table:" + table.Name: replica.Fetched{
			Rows: store.Rows{Sets: [][]row.Row{{{Table: table, Values: []row.Value{{Str: key}}}}}},
		},
		"Private:(7 bytes)": replica.Output{
			Mails:         []replica.Mail{{Letter: chat.Letter{To: key}}},
			Notifications: []replica.Notification{{Auth: key, Key: chat.PushKey{Private: key}}},
		},
		"Offset:5": replica.Output{Stages: []replica.Stage{{Offset: 5, Data: []byte(key)}}},
	} {
		got := redacted(value)
		if !strings.Contains(got, want) {
			t.Errorf("%s lacks %s", got, want)
		}
		for _, notation := range []string{key, fmt.Sprintf("%x", key), strings.Trim(fmt.Sprint([]byte(key)), "[]")} {
			if strings.Contains(got, notation) {
				t.Errorf("%s has the key", got)
			}
		}
	}
}
