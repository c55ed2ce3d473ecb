package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/core/replica"
)

func editCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.MinimumNArgs(3)),
		Long: `Give a message of yours another text, within a day. CONV is alice or '#ops'. SEQ is the number that
parley history shows; last is the last one that you wrote there. - as the text is all of standard input.`,
		Example:     "  parley edit '#ops' last the deploy is at ten",
		Annotations: map[string]string{takesText: "CONV SEQ"},
		RunE: func(cmd *cobra.Command, list []string) error {
			seq, err := parseSeq(list[1])
			if err != nil {
				return err
			}
			body, err := messageText(a, list[2:])
			if err == nil {
				err = checkBody(body)
			}
			if err != nil {
				return err
			}
			return runSingle(cmd.Context(), a, revise(strings.TrimPrefix(list[0], "@"), seq, body))
		},
	}
}

func unsendCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.ExactArgs(2)),
		Long: `Take a message of yours back, within a day. It keeps its number and loses its text. Others may have read
it already, and the text stays in the servers' logs and in backups until those are gone.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			seq, err := parseSeq(list[1])
			if err != nil {
				return err
			}
			return runSingle(cmd.Context(), a, revise(strings.TrimPrefix(list[0], "@"), seq, ""))
		},
	}
}

// typedAboutMessage is \edit, \unsend and \reply, in the conversation of the prompt. Alone, each shows the numbers.
func typedAboutMessage(d *dialogue, c verbCall) []act {
	rest := strings.TrimLeft(c.rest, " ")
	how := `\` + c.verb + " N TEXT; without N, or with . for it, the last message is meant"
	if c.verb == "unsend" {
		how = `\unsend N takes message N back, \unsend . your last one`
	}
	first, text := cutWord(rest)
	seq, err := strconv.ParseUint(first, 10, 63)
	if first != "." && (err != nil || seq == 0) {
		seq, text = lastMessage, rest
	}
	switch bad := checkBody(text); {
	case d.conversation() == "":
		return d.invalid(c.line, "in which conversation? Type @NAME or #ROOM first")
	case rest == "":
		return d.run(showNumbers(d.conversation(), how))
	case (c.verb == "unsend") != (text == ""):
		return d.invalid(c.line, how)
	case text != "" && bad != nil:
		return d.refuse(bad)
	case c.verb == "reply":
		return d.reply(seq, text)
	case seq == lastMessage && d.unanswered(): // the one before it would be changed
		return d.refuse(&problem{exit: exitNotApplied, text: "your last message is still on its way", hint: "try again when it is sent"})
	}
	return d.run(revise(d.conversation(), seq, text))
}

// showNumbers shows the last messages with their numbers, and how to use those.
func showNumbers(name, how string) job {
	return func(ctx context.Context, s *seat) (r jobResult, _ error) {
		list, err := s.messages(ctx, replica.History{With: name, Latest: true}, 10)
		r.addMessages(s.painter(), list)
		r.notes = []string{how}
		return r, err
	}
}

func parseSeq(word string) (uint64, error) {
	if word == "last" {
		return lastMessage, nil
	}
	seq, err := strconv.ParseUint(word, 10, 63)
	if err != nil || seq == 0 {
		return 0, &problem{exit: exitUsage, text: fmt.Sprintf("%q is not the number of a message", word),
			hint: "parley history CONV shows the numbers; last is the last message"}
	}
	return seq, nil
}

// revise edits a message, or takes it back if body is empty.
func revise(name string, seq uint64, body string) job {
	return func(ctx context.Context, s *seat) (jobResult, error) {
		if err := checkConversation(name); err != nil {
			return jobResult{}, err
		}
		in := chat.ParseWhere(name)
		if seq == lastMessage { // also one that is taken back: unsend, run twice, must not take two
			e, err := s.lastOf(ctx, name, "of yours", (*event).own)
			if err != nil {
				return jobResult{}, err
			}
			seq, in.ID = e.Seq, e.Conversation
		}
		var cmd chat.Command = chat.Edit{In: in, Seq: seq, Body: body}
		state, text := "edited", "is now: "+safe(body)
		if body == "" {
			cmd, state, text = chat.Unsend{In: in, Seq: seq}, "unsent", "is taken back."
		}
		reply, err := s.decide(ctx, cmd, details{name: name, seq: seq})
		if err == nil {
			s.warn("the receipt keeps the older text", s.profile.reviseReceipt(reply.Result, body))
		}
		return decidedAs(reply, jsonReceipt{V: 1, T: "receipt", State: state, Pos: uint64(reply.Pos.Index), Conv: address(name), Seq: seq},
			fmt.Sprintf("Message %d to %s %s", seq, name, text)), err
	}
}
