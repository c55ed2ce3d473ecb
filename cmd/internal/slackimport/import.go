package slackimport

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"parley/core/chat"
	"parley/realnet/progress"
)

// Cluster is where an import goes. *realnet.Import is one. A refusal is an error, beside the result that has its code.
type Cluster interface {
	Site(context.Context) (chat.ImportSite, error)
	Operate(context.Context, chat.Command) (chat.Result, error)
	Messages(context.Context, []chat.ImportMessage) (chat.Result, error)
	Upload(ctx context.Context, key uint64, name string, size int64, body io.Reader) (chat.File, error)
}

// Options are the operator's choices.
type Options struct {
	Matches  []Match
	Download http.RoundTripper // fetches files from Slack; nil: none are fetched
	// Erased, unless it is nil, says whether all deleted accounts with a name are erased. Their files are then left out.
	Erased func(ctx context.Context, name string) (bool, error)
	// Progress, unless it is nil, is told after each batch how many of the messages are converted.
	Progress func(done, total int)
}

// callTime is how long a call may wait for elections.
const callTime = 2 * time.Minute

// DryRun reports what Import would do to a cluster. It counts every download as one that succeeds.
func (x *Export) DryRun(ctx context.Context, site chat.ImportSite, o Options) (*Report, error) {
	p, err := newPlan(x, site, o.Matches)
	if err != nil {
		return nil, err
	}
	if err := p.importMessages(ctx, nil, o); err != nil {
		return nil, err
	}
	p.findUnclaimed(site)
	return p.describe(), nil
}

// Import makes the accounts, fills all conversations while they are hidden, and then shows them. It can be ended at any moment,
// and a later one goes on from there.
func (x *Export) Import(ctx context.Context, to Cluster, o Options) (*Report, error) {
	site, err := siteOf(ctx, to)
	if err != nil {
		return nil, err
	}
	p, err := newPlan(x, site, o.Matches)
	if err != nil {
		return nil, err
	}
	if _, err := operate(ctx, to, chat.RecordImport{Accounts: uint64(len(p.people.all)), Conversations: uint64(len(p.targets))}); err != nil {
		return nil, fmt.Errorf("record the import: %w", err)
	}
	if err := p.makeAccounts(ctx, to); err != nil {
		return nil, err
	}
	if err := p.eachUnfinished(ctx, to, "preparing conversations", p.begin); err != nil {
		return nil, err
	}
	if err := p.importMessages(ctx, to, o); err != nil {
		return nil, err
	}
	if err := p.eachUnfinished(ctx, to, "showing conversations", p.finish); err != nil {
		return nil, err
	}
	if site, err = siteOf(ctx, to); err != nil {
		return nil, err
	}
	p.findUnclaimed(site)
	return p.describe(), nil
}

func siteOf(ctx context.Context, c Cluster) (chat.ImportSite, error) {
	ctx, stop := context.WithTimeout(ctx, callTime)
	defer stop()
	return c.Site(ctx)
}

func operate(ctx context.Context, to Cluster, cmd chat.Command) (chat.Result, error) {
	ctx, stop := context.WithTimeout(ctx, callTime)
	defer stop()
	did, err := to.Operate(ctx, cmd)
	if err != nil && did.Label != "" {
		err = fmt.Errorf("%w (the limit is %s)", err, did.Label)
	}
	return did, err
}

// makeAccounts begins with the matched ones, so that a run that is repeated without its matches can hardly make them anew.
func (p *plan) makeAccounts(ctx context.Context, to Cluster) error {
	line := progress.From(ctx)
	defer line.Start("making accounts", int64(len(p.people.all)), progress.Items)()
	for _, existing := range []bool{true, false} {
		for _, who := range p.people.all {
			if who.existing != existing {
				continue
			}
			if err := p.makeAccount(ctx, to, who); err != nil {
				return fmt.Errorf("make the account %s: %w", who.name, err)
			}
			line.Add(1)
		}
	}
	return nil
}

func (p *plan) makeAccount(ctx context.Context, to Cluster, who *person) error {
	if !who.made {
		cmd := chat.ImportAccount{
			Source: p.people.sourceOf(who), Name: who.name, Role: who.role,
			DisplayName: cleanLine(who.displayName, chat.MaxDisplayName), Title: cleanLine(who.title, chat.MaxTitle),
		}
		if who.existing {
			cmd.Existing = who.uid
		}
		did, err := operate(ctx, to, cmd)
		if err != nil {
			return err
		}
		who.uid = did.UID
	}
	if who.suspended && who.role.Lives() && !who.existing && !(who.made && p.resumed) {
		_, err := operate(ctx, to, chat.Suspend{Name: who.name})
		return err
	}
	return nil
}

func (p *plan) eachUnfinished(ctx context.Context, to Cluster, what string, do func(context.Context, Cluster, *target) error) error {
	line := progress.From(ctx)
	defer line.Start(what, int64(len(p.targets)), progress.Items)()
	for _, t := range p.targets {
		if line.Add(1); t.earlier.Done {
			continue
		}
		if err := do(ctx, to, t); err != nil {
			return fmt.Errorf("import %s: %w", t.shownName(), err)
		}
	}
	return nil
}

func (p *plan) begin(ctx context.Context, to Cluster, t *target) error {
	if t.id != 0 {
		return nil
	}
	cmd := chat.BeginImport{Source: t.source, Name: cmp.Or(t.name, t.wanted), Private: t.kind != public}
	if t.kind == direct {
		cmd.Pair = [2]chat.UID{t.members[0].uid, t.members[len(t.members)-1].uid}
	}
	did, err := operate(ctx, to, cmd)
	t.id = did.Conversation
	return err
}

// finish takes another name if people, who chat meanwhile, have taken the planned one.
func (p *plan) finish(ctx context.Context, to Cluster, t *target) error {
	for {
		cmd := chat.FinishImport{Conversation: t.id, Name: t.name, Archived: t.archived, Members: uidsOf(t.members)}
		if t.kind > group {
			cmd.Topic, _ = p.topicOf(t)
			cmd.Owners = p.ownersOf(t)
		}
		did, err := operate(ctx, to, cmd)
		if did.Code != chat.NameTaken {
			return err
		}
		if t.kind <= group {
			t.kind, t.whyRoom = private, haveOne
		}
		t.name = p.roomNames.takeLike(t.wanted)
	}
}

// findUnclaimed marks who needs an invite. Nobody gets one for an account that has a password, or that the import has not made.
func (p *plan) findUnclaimed(site chat.ImportSite) {
	waits := map[chat.UID]bool{}
	for _, a := range site.Living {
		waits[a.UID] = a.Unclaimed && !a.Suspended
	}
	for _, who := range p.people.all {
		isPlanned := who.uid >= provisionalUID && who.role.Lives() && !who.isProgram() && !who.suspended
		who.unclaimed = !who.existing && !site.OpenAuth && (isPlanned || waits[who.uid])
	}
}
