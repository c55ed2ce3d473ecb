package verbs

import (
	"cmp"
	"context"
	"hash/fnv"
	"iter"
	"maps"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/slack/exporter"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	"parley/realnet/progress"
)

// exportReader reads everything that an account can access, using ordinary client queries, one at a time. Each
// conversation is read up to the message that was its last when it was listed.
type exportReader struct {
	ctx              context.Context
	s                *cluster.Session
	me               chat.UID
	checkNotRestored func() error

	summaries map[chat.ConversationID]chat.Summary
	accounts  map[chat.UID]exporter.Account
	byName    map[string]chat.UID // keyed by displayed name: "ada", "ada (deleted)"
}

func newExportReader(ctx context.Context, s *cluster.Session) *exportReader {
	return &exportReader{ctx: ctx, s: s,
		summaries: map[chat.ConversationID]chat.Summary{}, accounts: map[chat.UID]exporter.Account{},
		byName: map[string]chat.UID{}}
}

// buildSource collects the accounts and conversations that the export writer needs, and returns them with the total
// number of messages. The caller adds the function that fetches attachments.
func (r *exportReader) buildSource() (from exporter.Source, messages int64, _ error) {
	me, err := r.s.Identity(r.ctx)
	if err != nil {
		return from, 0, err
	}
	r.me = me.UID
	r.checkNotRestored = r.s.SameHistory()
	if err := r.readPeople(); err != nil {
		return from, 0, err
	}
	r.addAccount(me.UID, me.Name)
	if err := r.listConversations(); err != nil {
		return from, 0, err
	}
	for _, id := range slices.Sorted(maps.Keys(r.summaries)) {
		sum := r.summaries[id]
		c, err := r.describeConversation(sum)
		if problem.HasCode(err, string(chat.NoSuchRoom)) { // deleted or left since it was listed
			continue
		} else if err != nil {
			return from, 0, err
		}
		from.Conversations = append(from.Conversations, c)
		messages = messages + int64(sum.Last+1-sum.First)
	}
	if err := r.readExtras(&from); err != nil {
		return from, 0, err
	}
	for uid, a := range r.accounts {
		if a.Kind != exporter.Deleted {
			from.ExistingAccounts = append(from.ExistingAccounts, uid)
		}
	}
	from.Account = func(uid chat.UID) exporter.Account { return r.accounts[uid] }
	from.Messages = r.messages
	from.Cluster, err = r.clusterID()
	return from, messages, err
}

func (r *exportReader) clusterID() (string, error) {
	for _, server := range r.s.Link.Status(r.ctx) {
		if server.ClusterID != "" {
			return server.ClusterID, nil
		}
	}
	return "", &problem.Error{Exit: exit.NotApplied, Text: "timed out asking the servers for the cluster ID",
		Hint: "run the command again"}
}

func (r *exportReader) readPeople() error {
	for q := (replica.ListPeople{}); ; {
		reply, err := r.s.Ask(r.ctx, q)
		if err != nil || reply.People == nil {
			return err
		}
		for _, p := range reply.People.List {
			a := exporter.Account{Name: p.Name, Kind: exporter.Member, DisplayName: p.DisplayName,
				Title: p.Title, Admin: p.Admin}
			if p.Bot {
				a.Kind = exporter.Bot
			} else if p.Guest {
				a.Kind = exporter.Guest
			}
			r.accounts[p.UID] = a
			r.byName[p.Name] = p.UID
			q.After = p.Name
		}
		if !reply.People.More || len(reply.People.List) == 0 {
			return nil
		}
	}
}

// addAccount records an account that is missing from the directory, such as a deleted account or an author that a guest
// can no longer see. It returns uid.
func (r *exportReader) addAccount(uid chat.UID, shown string) chat.UID {
	if _, known := r.accounts[uid]; !known && uid != 0 {
		a := exporter.Account{Kind: exporter.Member}
		var mark string
		if a.Name, mark, _ = strings.Cut(shown, " "); mark == "(bot)" {
			a.Kind = exporter.Label
		} else if mark != "" {
			a.Kind = exporter.Deleted
		}
		r.accounts[uid] = a
		r.byName[shown] = uid
	}
	return uid
}

// uidForName returns the UID of an account that is identified only by name, as in a reaction. An unknown name gets a
// synthetic UID that no cluster assigns.
func (r *exportReader) uidForName(shown string) chat.UID {
	if uid, known := r.byName[shown]; known || shown == "system" {
		return uid
	}
	h := fnv.New32a()
	h.Write([]byte(shown))
	return r.addAccount(1<<62|chat.UID(h.Sum32()), shown)
}

// listConversations collects the account's conversations, the public rooms that it hasn't joined, and its DMs with
// blocked users.
func (r *exportReader) listConversations() error {
	own, err := r.s.Conversations(r.ctx)
	if err != nil {
		return err
	}
	rooms, err := r.s.AllPages(r.ctx, func(last chat.Summary) replica.Query {
		return replica.ListRooms{After: last.Name}
	})
	if err != nil {
		return err
	}
	blocked, err := r.s.Ask(r.ctx, replica.ListBlocked{})
	if err != nil {
		return err
	}
	for _, name := range cmp.Or(blocked.Page, &replica.Page{}).Names {
		sum, err := r.s.Summary(r.ctx, name)
		if err != nil && !problem.HasCode(err, string(chat.NoSuchUser)) {
			return err
		}
		own = append(own, sum)
	}
	for _, sum := range slices.Concat(rooms, own) {
		if sum.ID != 0 {
			r.summaries[sum.ID] = sum
		}
	}
	return nil
}

func (r *exportReader) describeConversation(sum chat.Summary) (exporter.Conversation, error) {
	c := exporter.Conversation{ID: sum.ID, Name: sum.Name, Topic: sum.Topic, Archived: sum.Archived}
	if sum.Partner != 0 {
		c.Type = exporter.Direct
		c.Members = []chat.UID{r.me, r.addAccount(sum.Partner, sum.Name)}
		return c, nil
	}
	l, err := r.s.Listing(r.ctx, replica.ListMembers{Room: chat.Where{ID: sum.ID}}, sum.Name)
	if err != nil {
		return c, err
	}
	for _, m := range l.Members {
		c.Members = append(c.Members, r.addAccount(m.UID, m.Name))
		if m.Owner {
			c.Owners = append(c.Owners, m.UID)
		}
	}
	if sum.Private {
		c.Type = exporter.PrivateRoom
		c.SharedHistory = sum.SharedHistory
		c.FirstReadable = map[chat.UID]uint64{r.me: sum.First}
	}
	if sum.Group {
		c.Type = exporter.Group
		for name := range strings.SplitSeq(sum.Name, ",") {
			if !slices.ContainsFunc(l.Members, func(m chat.RoomMember) bool { return m.Name == name }) {
				c.Members = append(c.Members, r.uidForName(name+" (deleted)"))
			}
		}
	}
	return c, nil
}

func (r *exportReader) messages(c *exporter.Conversation) iter.Seq2[exporter.Message, error] {
	return func(yield func(exporter.Message, error) bool) {
		sum := r.summaries[c.ID]
		for q := (replica.History{Conversation: c.ID, After: sum.First - 1, Limit: exportPageSize}); q.After < sum.Last; {
			reply, err := r.s.Ask(r.ctx, q)
			if err != nil {
				yield(exporter.Message{}, err)
				return
			}
			t := cmp.Or(reply.Thread, &replica.Thread{})
			// The room was deleted or left since it was listed, or its remaining messages have expired.
			if len(t.Messages) == 0 {
				return
			}
			for i := range t.Messages {
				r.addAccount(t.Messages[i].Author, t.Author(i))
			}
			for i := 0; i < len(t.Messages) && t.Messages[i].Seq <= sum.Last; i++ {
				progress.From(r.ctx).Add(1)
				err := r.completeReactions(&t.Messages[i])
				if !yield(r.convertMessage(&t.Messages[i]), err) || err != nil {
					return
				}
			}
			q.After = max(q.After+1, t.Messages[len(t.Messages)-1].Seq)
		}
	}
}

// completeReactions fetches all users of a message's reactions, if a page of history has named only the first ones.
func (r *exportReader) completeReactions(m *chat.Message) error {
	isPartial := func(reaction chat.Reaction) bool { return reaction.Count > len(reaction.Names) }
	if m.Activity == nil || !slices.ContainsFunc(m.Activity.Reactions, isPartial) {
		return nil
	}
	reply, err := r.s.Ask(r.ctx, replica.History{Conversation: m.Conversation, After: m.Seq - 1, Limit: 1, AllReactors: true})
	if problem.HasCode(err, "E_OLDER_SERVER") { // the export still has the counts
		return nil
	}
	if t := reply.Thread; t != nil && len(t.Messages) > 0 && t.Messages[0].Seq == m.Seq {
		m.Activity = t.Messages[0].Activity
	}
	return err
}

// exportPageSize is the number of messages requested per query. The cluster may return fewer.
const exportPageSize = 500

func (r *exportReader) convertMessage(from *chat.Message) exporter.Message {
	m := exporter.MessageOf(from)
	activity := cmp.Or(from.Activity, &chat.Activity{})
	if m.Pinned = activity.PinnedBy != ""; m.Pinned {
		m.PinnedBy = r.uidForName(activity.PinnedBy)
	}
	for _, shown := range activity.Reactions {
		reaction := exporter.Reaction{Emoji: shown.Emoji, Count: shown.Count}
		for _, name := range shown.Names {
			reaction.By = append(reaction.By, r.uidForName(name))
		}
		if shown.Mine && !slices.Contains(reaction.By, r.me) {
			reaction.By = append(reaction.By, r.me)
		}
		m.Reactions = append(m.Reactions, reaction)
	}
	return m
}
