package cluster

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/problem"
	"parley/core/chat"
	"parley/core/replica"
)

// The servers know a direct conversation with a deleted account only by its id, and refuse the name with
// E_NO_SUCH_USER. So the id is looked up after that refusal. People type lea, "lea (deleted)" or lea:57.

const deletedMark = " (deleted)"

// parsePartner takes these three forms apart. Any other text is returned as it is.
func parsePartner(typed string) chat.Where {
	name, number, _ := strings.Cut(typed, ":")
	if id, err := strconv.ParseUint(number, 10, 63); err == nil && id > 0 {
		return chat.Where{Name: name, ID: chat.ConversationID(id)}
	}
	return chat.Where{Name: strings.TrimSuffix(typed, deletedMark)}
}

// conversationsWithDeleted lists the conversations with deleted accounts that a result of parsePartner can mean.
func (s *Session) conversationsWithDeleted(ctx context.Context, meant chat.Where) (ids []chat.ConversationID, _ error) {
	all, err := s.Conversations(ctx)
	for _, c := range all {
		if format.SameName(c.Name, meant.Name+deletedMark) && (meant.ID == 0 || meant.ID == c.ID) {
			ids = append(ids, c.ID)
		}
	}
	return ids, err
}

// CheckAddress is CheckConversation, but takes "lea (deleted)" or lea:57 only if there is such a conversation.
// Otherwise these are bad names, whose exit code scripts rely on.
func (s *Session) CheckAddress(ctx context.Context, typed string) error {
	refusal := CheckRecipient(typed)
	meant := parsePartner(typed)
	if refusal == nil || !format.ValidName(meant.Name) {
		return refusal
	}
	ids, err := s.conversationsWithDeleted(ctx, meant)
	if err != nil || len(ids) > 0 {
		return err
	}
	return refusal
}

// deletedPartner finds the conversation that was meant, if err is that refusal. Otherwise it returns 0 and err, with
// the addresses if several deleted accounts had the name.
func (s *Session) deletedPartner(ctx context.Context, typed string, err error) (chat.ConversationID, error) {
	meant := parsePartner(typed)
	if !format.ValidName(meant.Name) || !problem.HasCode(err, string(chat.NoSuchUser)) {
		return 0, err
	}
	ids, _ := s.conversationsWithDeleted(ctx, meant) // without an answer, the refusal stays as it is
	switch len(ids) {
	case 0:
		return 0, err
	case 1:
		return ids[0], nil
	}
	var addresses []string
	for _, id := range ids {
		addresses = append(addresses, fmt.Sprintf("%s:%d", meant.Name, id))
	}
	p := problem.From(err)
	p.Text = fmt.Sprintf("several deleted accounts were called %s", meant.Name)
	p.Hint = "name one of these conversations, the oldest first: " + strings.Join(addresses, ", ")
	return 0, p
}

// askDeletedPartner repeats a refused query for such a conversation. Any other answer stays as it is.
func (s *Session) askDeletedPartner(
	ctx context.Context, q replica.Query, name string, reply replica.Reply, err error,
) (replica.Reply, error) {
	if readdressed(q, name) == nil {
		return reply, err
	}
	id, err := s.deletedPartner(ctx, name, err)
	if id == 0 {
		return reply, err
	}
	return s.Ask(ctx, readdressed(q, fmt.Sprintf("#direct:%d", id))) // the servers read an id only behind a room's name
}

// inConversation is cmd for the conversation with that id, if it is a command that still matters when the partner is
// gone. Otherwise it is nil.
func inConversation(cmd chat.Command, id chat.ConversationID) chat.Command {
	switch c := cmd.(type) {
	case chat.Unsend:
		c.In.ID = id
		return c
	case chat.ReportMessage:
		c.In.ID = id
		return c
	}
	return nil
}
