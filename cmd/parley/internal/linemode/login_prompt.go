package linemode

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/internal/text/accountname"
)

// atDoor takes 1|NAME, 2|NAME and 2|NAME!, which takes over. At a terminal, 1|Zoë Müller gets a proposal for the account's name,
// which an empty line accepts.
func (d *Dialogue) atDoor(line string) []Action {
	what, name, _ := strings.Cut(strings.TrimSpace(line), "|")
	c := cluster.Login{Name: name, Signup: what == "1"}
	if what == "2" {
		c.Name, c.Takeover = strings.CutSuffix(name, "!")
	}
	switch personal := strings.TrimSpace(name); {
	case strings.TrimSpace(line) == "" && d.entering.DisplayName != "" && d.entering.Name != "":
		return d.withPassword(atPassword)
	case c.Signup && d.terminal && format.IsPersonalName(personal):
		d.entering = cluster.Login{Signup: true, DisplayName: personal}
		return append(d.hint("Others will see you as %s. You also need a short ASCII account name for signing in and @mentions.", safe.Text(personal)),
			d.propose(accountname.Propose(personal))...)
	case what == "2" && c.ByAddress(): // policyIs rejects it if the cluster has no email
	case !format.ValidName(c.Name) || what != "1" && what != "2":
		return d.lost(strings.TrimSpace(line))
	case c.Signup:
		c.DisplayName = d.entering.DisplayName
	}
	d.entering = c
	return d.withPassword(atPassword)
}

// secretLink matches an invite or a reset link.
var secretLink = regexp.MustCompile(`parley://|/(join|reset|rescue)(\?\S*)?#`)

// private reports whether a line may hold a secret, and so stays out of the history. At the first prompt that is any line but
// 1|NAME and 2|NAME, because a link that mail has wrapped can come in pieces.
func (d *Dialogue) private(line string) bool {
	what, _, _ := strings.Cut(strings.TrimSpace(line), "|")
	return secretLink.MatchString(line) || d.mode == atCode || d.mode == atDoor && what != "1" && what != "2"
}

// propose offers a name for the account of somebody who has given a display name. It may be empty.
func (d *Dialogue) propose(name string) []Action {
	if d.entering.Name = name; name == "" {
		return d.hint("Choose one with 1|NAME\n%s", nameRule)
	}
	return d.hint("Enter signs up as %s; 1|NAME chooses another name", name)
}

// withPassword asks for the password that mode m is about, if the cluster has passwords at all.
func (d *Dialogue) withPassword(m mode) []Action {
	d.secretAt = m
	if d.open == nil {
		return d.work(askPolicy{})
	}
	return d.policyIs(policyIs{open: *d.open, browser: d.browser, mail: d.mail})
}

// policyIs goes on with what needed to know about passwords.
func (d *Dialogue) policyIs(in policyIs) []Action {
	if in.err != nil {
		if d.mode = atDoor; d.me != "" {
			d.mode = atWork
		}
		return d.failure(in.err, "")
	}
	d.open, d.browser = &in.open, in.browser
	d.mail = in.mail
	switch {
	case d.secretAt == atPassword && d.entering.ByAddress() && !in.mail:
		d.mode = atDoor
		return d.lost("2|" + d.entering.Name)
	case !in.open && d.secretAt == atPassword && d.entering.Signup:
		d.mode = atPassword
		return d.hint("choose a password for %s (we recommend at least eight characters)", d.entering.Name)
	case in.browser && d.secretAt != atPresent:
		d.mode = d.secretAt
		return []Action{note{cluster.BrowserOffer}}
	case !in.open:
		d.mode = d.secretAt
		return nil
	case d.secretAt == atPassword:
		return d.work(enter{d.entering})
	case d.secretAt == atSecret:
		return d.work(remove{})
	}
	d.mode = atWork
	return d.failure(&problem.Error{Exit: exit.Refused, Text: "this cluster does not use passwords"}, "")
}

// atPassword takes the password of a login, or that of a signup, twice.
func (d *Dialogue) atPassword(line string) []Action {
	switch {
	case d.mode == atRepeat && line != d.entering.Password:
		d.mode = atDoor
		return append([]Action{note{"the passwords do not match"}}, d.hint("start again with 1|%s", d.entering.Name)...)
	case !d.terminal && d.mode == atRepeat && line == "":
		d.mode = atDoor
		return d.failure(&problem.Error{Exit: exit.Data, Text: "the password cannot be empty"}, "")
	case d.terminal && d.entering.Signup && line == "":
		return d.hint("the password cannot be empty")
	case d.mode == atPassword && d.entering.Signup:
		d.mode, d.entering.Password = atRepeat, line
		return nil
	}
	c := d.entering
	c.Password, c.Browser = line, d.browser && line == "" && !c.Signup
	d.entering.Password = ""
	return d.work(enter{c})
}

// changing takes the passwords of \passwd.
func (d *Dialogue) changing(line string) []Action {
	switch {
	case d.mode == atPresent:
		d.mode, d.old = atNew, line
		return nil
	case line == "":
		return d.unchanged("the password cannot be empty")
	case d.mode == atNew:
		d.mode, d.new = atNewAgain, line
		return nil
	case line != d.new:
		return d.unchanged("the passwords do not match")
	}
	old, job := d.old, d.changer(d.old, d.new)
	d.old, d.new = "", ""
	return d.runWithSecondFactor(old, job)
}

func (d *Dialogue) unchanged(why string) []Action {
	d.mode, d.old, d.new = atWork, "", ""
	return d.failure(&problem.Error{Exit: exit.Data, Text: why + "; your password is unchanged"}, "")
}

func (d *Dialogue) entered(in enterDone) []Action {
	if in.err != nil {
		d.mode = atDoor
		return d.refused(in.err)
	}
	done, state := render.LoginDone, "logged in"
	if d.entering.Signup {
		done, state = render.SignupDone, "signed up"
	}
	d.mode, d.me = atWork, in.name
	steps := nextSteps
	if d.entering.Signup {
		steps = firstSteps
	}
	return append([]Action{say{text: done, object: account(in.name, state)}, hello{commands}}, d.hint("%s", steps)...)
}

// refused finds the original's words for why somebody does not get in.
func (d *Dialogue) refused(err error) []Action {
	var p *problem.Error
	if !errors.As(err, &p) {
		return d.failure(err, "")
	}
	name := safe.Text(d.entering.Name)
	switch p.Code {
	case "E_NAME_TAKEN":
		acts := append(d.failure(err, nameTaken), d.hint("if this is your account, type 2|%s to sign in", name)...)
		if d.entering.DisplayName != "" {
			acts = append(acts, d.propose(accountname.Next(d.entering.Name))...)
		}
		return acts
	case "E_NO_SUCH_USER":
		return append(d.failure(err, noSuchUser), d.hint("type 1|%s to sign up", name)...)
	case "E_BAD_NAME":
		return d.failure(err, invalidInput)
	case "E_TOO_MANY_DEVICES":
		if !d.entering.Takeover {
			return append(d.failure(err, ""), note{"2|" + name + "! signs out the least recently used device"})
		}
	case "E_LOGGED_IN_ELSEWHERE":
		acts := append(d.failure(err, elsewhere), note{fmt.Sprintf("signed in on %s; type 2|%s! to sign in here instead", safe.Text(p.Where), name)})
		return append(acts, d.hint(OneDevice)...)
	}
	return d.failure(err, "")
}
