package importer

import (
	"context"
	"errors"
	"slices"
	"testing"

	"parley/core/chat"
)

// pagedCluster answers the first page after the second, and fails at the page that begins with 7.
type pagedCluster struct {
	Cluster
	second chan struct{}
}

func (c pagedCluster) Read(
	_ context.Context, _ chat.ConversationID, ordinals []uint64,
) ([]chat.ImportedMessage, error) {
	switch ordinals[0] {
	case 1:
		<-c.second
	case 3:
		defer close(c.second)
	case 7:
		return nil, errKilled
	}
	return []chat.ImportedMessage{{Ordinal: ordinals[0]}, {Ordinal: ordinals[1]}}, nil
}

// Pages are read back two at a time, and visited in order until one fails.
func TestReadBackKeepsTheOrderOfPages(t *testing.T) {
	r := importRun{plan: &plan{site: chat.ImportSite{MaxBody: 16 << 20}}, ctx: t.Context(),
		cluster: pagedCluster{second: make(chan struct{})}}
	var got []uint64
	err := r.readBack(&target{}, []uint64{1, 2, 3, 4, 5, 6, 7, 8, 9, 10}, func(m *chat.ImportedMessage) {
		got = append(got, m.Ordinal)
	})
	if !errors.Is(err, errKilled) || !slices.Equal(got, []uint64{1, 2, 3, 4, 5, 6}) {
		t.Errorf("read %v, then %v", got, err)
	}
}

// Reading back compares texts, also where the export marks no edit.
func TestVerifyFindsAnotherText(t *testing.T) {
	afterTrial(t, team(record(1, "U1", "a")), asAda, func(t *testing.T, c *cluster) {
		wantAll(t, c.runs((*Export).Verify, team(record(1, "U1", "b")), asAda).Verdict(),
			"would lose 1 changed message.")
	})
}

// tracedCluster lists the calls that read.
type tracedCluster struct {
	*cluster
	calls []string
}

func (c *tracedCluster) Site(ctx context.Context) (chat.ImportSite, error) {
	c.calls = append(c.calls, "site")
	return c.cluster.Site(ctx)
}

func (c *tracedCluster) Read(
	ctx context.Context, id chat.ConversationID, ordinals []uint64,
) ([]chat.ImportedMessage, error) {
	if id == 0 {
		c.calls = append(c.calls, "wait")
	} else {
		c.calls = append(c.calls, "read")
	}
	return c.cluster.Read(ctx, id, ordinals)
}

// An import waits for the store before it reads back what a site tells of, and only then.
func TestReadBackWaitsForTheStore(t *testing.T) {
	c := &tracedCluster{cluster: newCluster(t)}
	c.imports(team(record(1, "U1", "a")), Options{})
	later, err := team(record(1, "U1", "a"), record(2, "U1", "b")).read()
	if err == nil {
		_, err = later.Import(t.Context(), c, Options{})
	}
	if want := []string{"site", "site", "wait", "read", "site", "wait", "read"}; err != nil ||
		!slices.Equal(c.calls, want) {
		t.Errorf("got %v, %v, want %v", c.calls, err, want)
	}
}
