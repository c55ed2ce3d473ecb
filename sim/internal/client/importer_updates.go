package client

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// After its import, the first importer applies a later export as an update. It reads all state at the start and then
// proceeds slowly, so that users change what it has read. Only one importer does this, because two would cancel each
// other's updates.

// hasUpdates reports whether a finished conversation is missing messages from the later export.
func (im *importer) hasUpdates() bool {
	pool := im.c.Pool
	return im == pool.importers[0] &&
		slices.ContainsFunc(im.channels, func(ch *importedChannel) bool { return im.stepsFor(ch) != nil })
}

func (im *importer) stepsFor(ch *importedChannel) (steps []chat.ImportMessage) {
	v := im.c.Cluster.Checks.Ledger.Model.ImportedConversation(ch.Begin.Source)
	if v == nil || v.ID != ch.ID || v.Importing(chatmodel.Now) || v.Deleted(chatmodel.Now) {
		return nil
	}
	there := v.ImportedMessages()
	isErased := func(ordinal uint64) bool {
		return ordinal-1 < uint64(len(there)) && there[ordinal-1].Seq <= v.ErasedThrough(chatmodel.Now)
	}
	for _, x := range ch.Later { // amendments come first, so they are complete once any new message exists
		switch step := im.message(ch, x); {
		case x.Late.Amends && len(there) == len(ch.Channel.Messages) && !isErased(x.Seq):
			step.Late.Basis = v.ImportBasis(x.Seq)
			steps = append(steps, step)
		case x.Seq > uint64(len(there)):
			step.Late.Basis = v.ImportBasis(x.Root)
			if isErased(x.Root) {
				step.Root = 0
				step.Placement = chat.InConversation
				step.Late.Basis = chat.ImportBasis{}
			}
			steps = append(steps, step)
		}
	}
	return steps
}

func (im *importer) update() {
	im.callUntilAnswered(replica.Operate{Command: chat.UpdateImport{}}, func(_ *transfer, r *replica.Reply) {
		var steps []chat.ImportMessage
		for _, ch := range im.channels {
			steps = append(steps, im.stepsFor(ch)...)
		}
		for i := range steps {
			steps[i].Late.Update = r.Result.Seq
			steps[i].Late.Step = uint64(i + 1)
			steps[i].Late.Shows = im.r.UpTo(2) == 0
		}
		im.sendSteps(r.Result.Seq, steps)
	}, nil)
}

func (im *importer) sendSteps(update uint64, steps []chat.ImportMessage) {
	if len(steps) == 0 {
		im.operate(chat.UpdateImport{End: update}, func(chat.Result) {}, nil)
		return
	}
	n := min(len(steps), im.r.LogUpTo(6))
	im.c.Later(time.Duration(im.r.LogUpTo(200))*time.Millisecond, "importer", func() {
		im.callUntilAnswered(replica.ImportMessages{List: steps[:n]}, func(*transfer, *replica.Reply) {
			im.sendSteps(update, steps[n:])
		}, nil)
	})
}
