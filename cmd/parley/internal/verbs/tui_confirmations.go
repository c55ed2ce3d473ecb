package verbs

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"parley/cmd/parley/internal/linemode"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/format"
	"parley/internal/terminal/safe"
)

// The terminal UI asks for confirmation before a command that revokes access or can't be undone, because its users may
// know the same command from chat programs where it does less. Commands that erase data have their own plans and ask in
// every interface.

// typedCall is a command whose arguments the verb has accepted.
type typedCall struct {
	room  string   // the named room, or else the open conversation
	words []string // the arguments, excluding the room
}

// word returns argument i without a leading @, or "" if it is missing.
func (c typedCall) word(i int) string {
	if i >= len(c.words) {
		return ""
	}
	return strings.TrimPrefix(c.words[i], "@")
}

// tuiConfirmations maps a verb to the function that builds its confirmation prompt. An empty prompt means that none is
// needed.
var tuiConfirmations = map[string]func(typedCall) string{
	"kick": func(c typedCall) string {
		where := "on all devices"
		if c.word(1) != "" && c.word(1) != allOtherDevices {
			where = "on the device " + c.word(1)
		}
		return fmt.Sprintf("/kick does not remove anyone from a room; use /remove %[1]s for that. Sign %[1]s out %[2]s?",
			c.word(0), where)
	},
	"end": func(c typedCall) string {
		if c.word(0) == allOtherDevices {
			return "Sign out all your other devices?"
		}
		return "Sign out your device " + c.word(0) + "?"
	},
	"logout": func(c typedCall) string {
		return "Use /quit to exit and stay signed in. Sign out this device?"
	},
	"remove":  func(c typedCall) string { return "Remove " + c.word(0) + " from " + c.room + "?" },
	"archive": func(c typedCall) string { return "Archive " + c.room + " for all members and release its name?" },
	"free":    func(c typedCall) string { return "Release this old name? Anyone can then use it for another room." },
	"share": func(c typedCall) string {
		return "Let all members of " + c.room + " read its full history?"
	},
	"role": func(c typedCall) string {
		return fmt.Sprintf("Owners can remove members and other owners. Give %s the role %s in %s?",
			c.word(0), c.word(1), c.room)
	},
	"unsend": func(c typedCall) string {
		return askIf(c.word(0) != "", "Delete this message? This cannot be undone.")
	},
	"report": func(c typedCall) string {
		return askIf(c.word(0) != "", "Report this message to the administrators? This cannot be undone.")
	},
	"set": func(c typedCall) string {
		return askIf(c.word(1) != "", "Change the setting "+c.word(0)+" for everyone?")
	},
	"hook": func(c typedCall) string {
		endsURL := slices.Contains(c.words, "revoke") || slices.Contains(c.words, "--new-url")
		if c.word(0) == "resume" {
			return "Anyone who knows the webhook's old URL can post again. Continue?"
		}
		return askIf(endsURL, "The webhook's current URL will stop working permanently. Continue?")
	},
	"bot": func(c typedCall) string {
		return askIf(c.word(0) == "token" || c.word(0) == "revoke",
			"The current token for "+c.word(1)+" will stop working permanently. Continue?")
	},
}

func askIf(holds bool, question string) string {
	if holds {
		return question
	}
	return ""
}

// withConfirmations adds the terminal UI's confirmation prompts to the verbs in list.
func withConfirmations(list linemode.Verbs) linemode.Verbs {
	for i, v := range list {
		if v.Do == nil {
			continue
		}
		list[i].Do = func(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
			planner := confirmationFor(c, d.Conversation())
			work := v.Do(d, c)
			if planner == nil {
				return work
			}
			return d.AskFirst(planner, work)
		}
	}
	return list
}

// confirmationFor returns the planner that confirms a command, or nil if the command needs no confirmation.
func confirmationFor(call linemode.Call, open string) cluster.Planner {
	words, _ := cutKeepFlags(call.Rest)
	words, _ = cutFlag(words, "--yes")
	c := typedCall{room: open, words: words}
	// Room verbs also accept a room without its # as their first argument.
	arguments, isRoomVerb := map[string]int{"remove": 1, "role": 2, "archive": 0, "leave": 0, "share": 0}[call.Verb]
	if isRoomVerb && len(c.words) > arguments {
		c.room = format.Room(c.words[0])
		c.words = c.words[1:]
	}
	if call.Verb == "leave" {
		return planLeavingPrivate(c.room)
	}
	question := ""
	if ask := tuiConfirmations[call.Verb]; ask != nil {
		question = safe.Text(ask(c))
	}
	if question == "" {
		return nil
	}
	return func(context.Context, *cluster.Session) (cluster.Plan, error) {
		return cluster.Plan{Warning: []string{safe.Line(call.Line, 200)}, Question: question}, nil
	}
}

// planLeavingPrivate asks for confirmation before leaving a private room, which the user can't simply rejoin. The verb
// itself prompts the room's last member.
func planLeavingPrivate(name string) cluster.Planner {
	return func(ctx context.Context, s *cluster.Session) (p cluster.Plan, _ error) {
		room, err := s.Summary(ctx, format.NormalRoom(name))
		if err == nil && room.Private && room.Member && room.Members > 1 {
			p.Warning = []string{safe.Text(room.Name) + " is private: you can only rejoin if a member invites you"}
			p.Question = "Leave the room?"
		}
		return p, nil
	}
}
