package plan

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
)

// Check returns an error if the plan is invalid, using the registered catalog.
func (p *Plan) Check() error { return defaultCatalog.Check(p) }

// Check returns an error if the plan is invalid or uses anything that is not in the catalog.
func (c Catalog) Check(p *Plan) error {
	switch {
	case p.Format != planFormat:
		return fmt.Errorf("its format is %d, this simulator reads %d", p.Format, planFormat)
	case p.Voters < 1 || p.Voters > MaxVoters:
		return fmt.Errorf("%d voters, want 1 to %d", p.Voters, MaxVoters)
	case p.Spares < 0 || p.Spares > MaxMachines-p.Voters:
		return fmt.Errorf("%d spares, want 0 to %d", p.Spares, MaxMachines-p.Voters)
	case p.Clients < 0 || p.Clients > maxClients:
		return fmt.Errorf("%d clients, want 0 to %d", p.Clients, maxClients)
	case p.Chaos > MaxChaos:
		return fmt.Errorf("chaos for %v, want at most %v", p.Chaos, MaxChaos)
	}
	for _, id := range p.Older {
		if id < 1 || id > p.Voters {
			return fmt.Errorf("older: there is no replica %d", id)
		}
	}
	if err := p.Knobs.check(); err != nil {
		return err
	}
	if err := p.Network.check(); err != nil {
		return err
	}
	if err := p.Degraded.check(); err != nil {
		return err
	}
	for _, l := range p.Phases() {
		if err := p.checkLiveness(&l); err != nil {
			return fmt.Errorf("liveness: %w", err)
		}
	}
	if p.Load != nil {
		if err := p.checkLoad(); err != nil {
			return fmt.Errorf("load: %w", err)
		}
	}
	for _, f := range p.Faults {
		if err := c.checkFault(p, f); err != nil {
			return fmt.Errorf("fault %d: %w", f.ID, err)
		}
	}
	for _, kind := range p.Unstruck {
		if !slices.ContainsFunc(c.Faults, func(spec FaultSpec) bool { return spec.Kind == kind }) {
			return fmt.Errorf("unstruck: there is no fault %q", kind)
		}
	}
	texts := map[string]bool{}
	for _, o := range p.Ops {
		if o.Text != "" && texts[o.Text] {
			return fmt.Errorf(
				"op %d: another send has the text %q, and the checkers tell messages apart by their texts",
				o.ID, o.Text,
			)
		}
		texts[o.Text] = true
		if err := c.checkOp(p, o); err != nil {
			return fmt.Errorf("op %d: %w", o.ID, err)
		}
	}
	if len(p.Deviations) > 0 && !p.Still {
		return errors.New("deviations, but the plan is not still")
	}
	for i, d := range p.Deviations {
		if err := p.checkDeviation(d); err != nil {
			return fmt.Errorf("deviation %d: %w", i+1, err)
		}
	}
	return nil
}

func (c Catalog) checkFault(p *Plan, f Fault) error {
	if f.When != "" || f.Nth != 0 {
		if !slices.Contains(c.Marks, f.When) {
			return fmt.Errorf("%s waits for %q, which is no mark", f.Kind, f.When)
		}
		if f.Nth < 1 {
			return fmt.Errorf("%s waits for %q for the %dth time", f.Kind, f.When, f.Nth)
		}
	}
	if f.After != 0 && f.When == "" {
		return fmt.Errorf("%s has \"after\" without \"when\": use \"at\" to set its time", f.Kind)
	}
	if (f.Kind == AddServer || f.Kind == ReplaceServer) && p.Spares == 0 {
		return fmt.Errorf("%s needs a machine that may join: give the plan \"spares\"", f.Kind)
	}
	if f.Kind == OldRelease && (f.Arg < uint64(chat.FirstLevel) || f.Arg > uint64(chat.NewestLevel)) {
		return fmt.Errorf("%s has the feature level %d as its \"arg\", want %d to %d",
			f.Kind, f.Arg, chat.FirstLevel, chat.NewestLevel)
	}
	for _, spec := range c.Faults {
		if spec.Kind == f.Kind {
			if err := f.On.check(p, spec.SampleTarget(p), f.When != ""); err != nil {
				return fmt.Errorf("%s %w", f.Kind, err)
			}
			return nil
		}
	}
	return fmt.Errorf("there is no fault %q", f.Kind)
}

func (c Catalog) checkOp(p *Plan, o Op) error {
	switch {
	case !slices.Contains(c.Ops, o.Kind):
		return fmt.Errorf("there is no op %q; there are %v", o.Kind, c.Ops)
	case o.Client < 0 || o.Client >= p.Clients:
		return fmt.Errorf("there is no client %d", o.Client)
	case o.To < 0 || o.To >= p.Clients:
		return fmt.Errorf("there is no account %d", o.To)
	case o.Text != "" && o.Kind != DoSend:
		return fmt.Errorf("only a send can have a text, and this is %q", o.Kind)
	case o.At != 0 && o.Text == "" && o.Kind != DoHistory:
		return errors.New("only a history, or a send with a text, can have a time")
	case len(o.Text) > maxText:
		return fmt.Errorf("its text has %d bytes, want at most %d", len(o.Text), maxText)
	}
	return nil
}

func (k *Knobs) check() error {
	switch {
	case min(k.KeepEntries, k.MaxAppend, k.MaxQueue, k.Window, k.Page) < 1:
		return errors.New("knobs: keep_entries, max_append, max_queue, window and page are at least 1")
	case k.SnapshotChunk < 0 || k.MaxInflight < 0 || k.MaxUncommitted < 0 || k.DigestEvery < 0:
		return errors.New("knobs: snapshot_chunk, max_inflight, max_uncommitted and digest_every are not negative")
	case k.KeepLog < 0 || k.Feeds < 0:
		return errors.New("knobs: keep_log and feeds are not negative")
	case k.Lease <= 0 || k.Effects <= 0:
		return errors.New("knobs: lease and effects are more than nothing")
	case k.MaxDevices < 0 || k.MaxDevices > 64:
		return fmt.Errorf("knobs: max_devices is %d, want 0 to 64", k.MaxDevices)
	case max(k.Hashing, k.Outbox) > Span(100*time.Millisecond):
		return errors.New("knobs: hashing and outbox take at most 100ms")
	case k.PurgeAfter != 0 && (k.PurgeAfter < Span(100*time.Millisecond) || k.PurgeAfter > Span(5*time.Second)):
		return fmt.Errorf("knobs: purge_after is %v, want 100ms to 5s", k.PurgeAfter)
	case k.SaveMin > k.SaveMax:
		return fmt.Errorf("knobs: a save takes %v to %v", k.SaveMin, k.SaveMax)
	case k.DriftPpm < 0 || k.DriftPpm > 100_000:
		return fmt.Errorf("knobs: drift of %d ppm, want 0 to 100000", k.DriftPpm)
	}
	return cmp.Or(k.Sizes.Check(), k.Limits.Check())
}

func (n *Network) check() error {
	d := n.PeerDelays()
	if err := d.check(); err != nil {
		return fmt.Errorf("network: %w", err)
	}
	if n.Clients != nil {
		if err := n.Clients.check(); err != nil {
			return fmt.Errorf("network, clients: %w", err)
		}
	}
	switch most := max(n.SlowPpm, n.LossPpm, n.DupPpm, n.LatePpm); {
	case most > 1_000_000:
		return fmt.Errorf("network: %d in a million", most)
	case n.Rate < 0 || n.Queue < 0 || (n.Rate > 0 && n.Queue == 0):
		return fmt.Errorf("network: a rate of %d with room for %d bytes that wait", n.Rate, n.Queue)
	}
	return nil
}

func (d *Delays) check() error {
	known := false
	for _, s := range shapes() {
		known = known || s == d.Shape
	}
	switch {
	case !known:
		return fmt.Errorf("there is no shape of delays %q; there are %q", d.Shape, shapes())
	case d.Min > d.Max:
		return fmt.Errorf("a packet takes %v to %v", d.Min, d.Max)
	}
	return nil
}

func (p *Plan) checkLiveness(l *Liveness) error {
	switch {
	case l.For > maxLiveness:
		return fmt.Errorf("for %v, want at most %v", l.For, maxLiveness)
	case len(l.Exiles) > (p.Voters-1)/2:
		return fmt.Errorf("%d exiles of %d voters leave no majority", len(l.Exiles), p.Voters)
	}
	for _, e := range l.Exiles {
		kind, n := e.On.Place()
		switch {
		case e.On != TheLeader && (kind != 'n' || n < 1 || n > p.Voters+p.Spares):
			return fmt.Errorf("exile %q is no replica", e.On)
		case !slices.Contains(LastingFailures(), e.How):
			return fmt.Errorf("nobody is %q; there are %v", e.How, LastingFailures())
		case e.How.HasPartner() && p.Voters <= 3:
			return errors.New("an exile with a partner is a majority of three")
		}
	}
	return nil
}

func (p *Plan) checkDeviation(d Deviation) error {
	known := []Accident{Lose, Double, Late, Slow, Keep}
	save := d.Kind == SaveKind
	unknownSender := d.From < 1 || int(d.From) > p.Voters+p.Spares
	unknownReceiver := d.To < 1 || int(d.To) > p.Voters+p.Spares
	befallsSaves := d.Do == Slow || d.Do == Keep
	switch {
	case !slices.Contains(known, d.Do):
		return fmt.Errorf("there is no accident %q; there are %v", d.Do, known)
	case unknownSender || (!save && unknownReceiver):
		return fmt.Errorf("%v: want replicas 1 to %d", d.Saying, p.Voters+p.Spares)
	case d.Nth < 1:
		return fmt.Errorf("%v for the %dth time", d.Saying, d.Nth)
	case (save && !befallsSaves) || (!save && d.Do == Keep):
		return fmt.Errorf("%v: that cannot be %q", d.Saying, d.Do)
	}
	return nil
}

// check returns an error if t is not a valid target for a fault. drawn is a sample target for the fault's kind, and
// waits says whether the fault has a trigger.
func (t Target) check(p *Plan, drawn Target, waits bool) error {
	kind, n := t.Place()
	was, _ := drawn.Place()
	switch {
	case (drawn == "") != (t == ""):
		return fmt.Errorf("strikes %q, want somebody like %q", t, drawn)
	case t == "":
		return nil
	case was == 'c':
		if (t == ThatOne && waits) || (kind == 'c' && n < p.Clients) {
			return nil
		}
		return fmt.Errorf("strikes %q, want a client", t)
	case t == ThatOne && waits:
		return nil
	}
	for _, f := range append(RoleTargets(), TheFollower) {
		if t == f {
			return nil
		}
	}
	if kind != 'n' || n < 1 || n > p.Voters+p.Spares {
		return fmt.Errorf("strikes %q, want a replica", t)
	}
	return nil
}
