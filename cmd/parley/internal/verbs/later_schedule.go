package verbs

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/app"
	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/exit"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/linemode"
	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/render"
	"parley/cmd/parley/internal/textinput"
	"parley/cmd/parley/internal/when"
	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
)

// How something comes to wait for its time: a message, a reminder, or the end of a status. later.go has their list.

// scheduling is a chat.Schedule whose time is not read yet.
type scheduling struct {
	chat.Schedule
	at    typedTime
	files []event.File // uploaded; Body ends with their lines
	key   string       // --id
	notes []string     // about names that reach nobody
}

func scheduledSend(c chat.Send) chat.Schedule {
	return chat.Schedule{Kind: chat.ScheduledMessage, To: c.To, ToUID: c.ToUID, Body: c.Body, ReplyTo: c.ReplyTo, Placement: c.Placement,
		Files: c.Files}
}

func withTime(c chat.Schedule, due when.Time) chat.Schedule {
	c.Due = due.At.UnixMilli()
	c.Repeat = due.Every
	return c
}

func (o *scheduling) job(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
	due, done, err := o.at.readOnce(ctx, s, o.key)
	defer done()
	if err != nil {
		s.DropFiles(ctx, o.files, err)
		return r, err
	}
	c := withTime(o.Schedule, due)
	_, reply, err := cluster.InThread(c.ReplyTo, func(root uint64) (replica.Reply, error) {
		c.ReplyTo = root
		return s.Await(ctx, client.Request{Command: c, Key: o.key}, render.DetailsOf(c), nil)
	})
	s.DropFiles(ctx, o.files, err)
	r.Lines = []cluster.JobLine{s.NewlyScheduled(c, reply, due.At.Location(), o.files...)}
	r.Notes = o.notes
	r.Pos = uint64(reply.Pos.Index)
	return r, explainKey(o.key, "parley later", err)
}

// lookUp does at a terminal what comes before any message: typed names become those of accounts, and a namesake or a large room asks.
func (o *scheduling) lookUp(ctx context.Context, s *cluster.Session) (p cluster.Plan, _ error) {
	due, err := o.at.read(ctx, s, time.Now())
	if err != nil || o.To == "" {
		return p, err
	}
	o.Body, o.notes = s.WithAccountNames(ctx, o.To, o.Body, "")
	if o.ToUID == 0 && !format.HasMembers(o.To) {
		meant := lookUpBriefly(ctx, s, o.To)
		o.ToUID = meant.UID
		if meant.Namesake != 0 {
			p.Question = s.Painter().Recreated(meant.Name, meant.Namesake) + ". Write to the new account?"
		}
	}
	if cluster.ReachesRoom(o.To, o.Body) {
		p.Question = s.ReachQuestion(ctx, o.To, cluster.LookUpWithin)
	}
	if p.Question != "" {
		p.Warning = []string{"it is for " + due.String()}
	}
	return p, nil
}

// check refuses a text that cannot be sent. Only a reminder about a message, and a message with files, need none.
func (o *scheduling) check(needsText bool) error {
	if o.To != "" {
		if err := cluster.CheckRecipient(o.To); err != nil {
			return err
		}
	}
	if o.Body == "" && !needsText {
		return nil
	}
	return textinput.CheckBody(o.Body)
}

// typedSchedule is \schedule [#ROOM|@NAME] TIME [--file FILE…] [--] TEXT.
func typedSchedule(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	const usage = `it is \schedule TIME TEXT, or \schedule TIME --file FILE… -- TEXT; TIME is such as tomorrow 9:00`
	o := &scheduling{Schedule: scheduledSend(d.Draft())}
	to, rest := cutRecipient(c.Rest)
	if to != "" {
		o.Schedule = scheduledSend(chat.Send{To: d.Whole(to)})
	}
	o.at, o.Body = cutTime(rest)
	var paths []string
	whole := true
	if at, files, found := strings.Cut(rest, " --file "); found && !strings.Contains(at+" ", " -- ") && !strings.Contains(at, "\n") {
		o.at = typedTime{text: at}
		paths, o.Body, whole = linemode.CutPaths(files)
	}
	const flag = "--remove-location"
	removeLocation := slices.Contains(paths, flag)
	paths = slices.DeleteFunc(paths, func(word string) bool { return word == flag || word == "--file" })
	switch {
	case o.To == "":
		return d.Invalid(c.Line, whichConversation)
	case o.at.text == "", !whole, slices.Contains(paths, "-"), o.Body == "" && len(paths) == 0:
		return d.Invalid(c.Line, usage)
	}
	list, err := outgoingFiles(paths, "", removeLocation)
	if err = cmp.Or(err, o.check(len(list) == 0)); err != nil {
		return d.Refuse(err)
	}
	return d.Warn(o.lookUp, func(d *linemode.Dialogue) []linemode.Action {
		if len(list) == 0 {
			return d.Run(o.job)
		}
		return d.TransferAndRun(o.upload(list), o.job)
	})
}

func (o *scheduling) upload(list []outgoing) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, err error) {
		if o.files, err = uploadTyped(ctx, s, `\schedule with files`, o.To, o.Body, list); err != nil {
			return r, err
		}
		o.Body = event.WithFiles(o.Body, o.files)
		o.Files = cluster.Attach(chat.Send{}, o.files).Files
		return r, nil
	}
}

// cutRecipient splits off a first word that is #ROOM or @NAME.
func cutRecipient(line string) (name, rest string) {
	word, rest := linemode.CutWord(strings.TrimLeft(line, " "))
	if name, _ = cutConversation([]string{word}); name == "" {
		return "", line
	}
	return name, rest
}

func cutTime(line string) (_ typedTime, text string) {
	at, text := when.Cut(line)
	if text == "" || strings.Contains(line, " --") {
		return typedTime{text: at}, text
	}
	return typedTime{text: at, howToEnd: "put -- behind it"}, text
}

const remindHelp = `Remind yourself at a TIME: the text comes as a message from parley, and notifies as a direct message does.
With '#ROOM' or @NAME first, it is sent there in your name. parley later shows your reminders, and changes them.

` + timeHelp + `
A reminder can repeat: "every day 9:00", "every weekday 9:00", "every mon and thu 10:00" or
"every month on the 31st 17:00". A repeat follows the summer time of its zone.

The text begins where the words of a time end. If it begins with a number, a day or a month, put TIME in quotes.`

func remindCommand(a *app.App) *cobra.Command {
	o := &scheduling{Schedule: chat.Schedule{Kind: chat.Reminder}}
	var about, number string
	cmd := &cobra.Command{
		Args: args(cobra.MinimumNArgs(1)),
		Long: remindHelp,
		Example: `  parley remind in 20 minutes tea is ready
  parley remind '#ops' 'every weekday 9:45' stand-up
  parley remind --about '#ops' --message 12 tomorrow`,
		Annotations: map[string]string{takesText: "TIME"},
		RunE: func(cmd *cobra.Command, list []string) (err error) {
			words := o.takeArguments(list)
			if o.Body, err = messageText(a, words); err != nil {
				return err
			}
			var m messageRef
			switch isAbout := cmd.Flags().Changed("about"); {
			case isAbout != cmd.Flags().Changed("message"):
				return problem.Usage("--about CONV and --message NUMBER go together")
			case isAbout && o.To != "":
				return problem.Usage("a reminder about a message is only for yourself")
			case len(o.key) > 200:
				return problem.Usage("--id: a key has at most 200 bytes")
			case o.at.text == "", !isAbout && len(words) == 0:
				return wrongArguments(cmd, "a reminder needs a time and a text")
			case isAbout:
				m, err = parseMessage([]string{about, number})
			}
			if err = cmp.Or(err, o.check(m.name == "")); err != nil {
				return err
			}
			return runSingle(cmd.Context(), a, o.remind(m, !isStdin(words)))
		},
	}
	cmd.Flags().StringVar(&about, "about", "", "remind of a message in `CONV`; the text may then be left out")
	cmd.Flags().StringVar(&number, "message", "", "with --about: the `NUMBER` of that message, or last")
	cmd.Flags().StringVar(&o.key, "id", "", "set it once, however often this is run with the same `KEY`")
	o.at.zoneFlag(cmd)
	return cmd
}

// takeArguments reads [me|#ROOM|@NAME] TIME, and gives the words of the text. A TIME in quotes is one argument.
func (o *scheduling) takeArguments(list []string) (words []string) {
	o.at.mayRepeat = true
	o.To, list = cutConversation(list)
	if len(list) > 0 && list[0] == "me" && o.To == "" {
		list = list[1:]
	}
	if len(list) == 0 {
		return nil
	}
	end := slices.IndexFunc(list, func(word string) bool { return len(strings.Fields(word)) != 1 || word == "--" })
	if end < 0 {
		end = len(list)
	}
	at, _ := when.Cut(strings.Join(list[:end], " "))
	n := max(1, len(strings.Fields(at)))
	o.at.text = strings.Join(list[:n], " ")
	if n > 1 && n < len(list) {
		o.at.howToEnd = "put it in quotes"
	}
	return list[n:]
}

// remind is the job of a reminder, which may be about a message. With mayAsk it puts a terminal's questions itself.
func (o *scheduling) remind(about messageRef, mayAsk bool) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, err error) {
		if o.To != "" {
			o.To = s.WholeName(o.To)
		}
		if about.name != "" {
			if o.About, o.AboutSeq, err = about.find(ctx, s); err != nil {
				return r, err
			}
		}
		if mayAsk && s.CanAsk() && o.key == "" { // each run with a key must give the same command
			p, err := o.lookUp(ctx, s)
			if err == nil && p.Question != "" {
				err = s.Confirm(ctx, p.Question)
			}
			if err != nil {
				return r, err
			}
		}
		return o.job(ctx, s)
	}
}

// typedRemind is \remind [me|#ROOM|@NAME] TIME TEXT. Without a name it is for oneself, wherever the prompt stands.
func typedRemind(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	o := &scheduling{Schedule: chat.Schedule{Kind: chat.Reminder}}
	to, rest := cutRecipient(c.Rest)
	if to != "" {
		o.To = d.Whole(to)
	} else {
		rest = strings.TrimPrefix(strings.TrimLeft(rest, " "), "me ")
	}
	o.at, o.Body = cutTime(rest)
	o.at.mayRepeat = true
	if o.at.text == "" || o.Body == "" {
		return d.Invalid(c.Line, `it is \remind TIME TEXT, as in \remind in 20 minutes tea; \remind #ROOM TIME TEXT reminds a room`)
	}
	if err := o.check(true); err != nil {
		return d.Refuse(err)
	}
	return d.Warn(o.lookUp, func(d *linemode.Dialogue) []linemode.Action { return d.Run(o.job) })
}

// typedRemindAbout is \remind-about [#ROOM|@NAME] N TIME [TEXT].
func typedRemindAbout(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	const how = `\remind-about N TIME [TEXT] reminds you of message N; . is the last one`
	name, rest := cutRecipient(c.Rest)
	number, rest := linemode.CutWord(strings.TrimLeft(rest, " "))
	m, _, isNumber := typedMessage(d, []string{number}, 0)
	if name != "" {
		m = messageRef{name: name, seq: m.seq}
	}
	o := &scheduling{Schedule: chat.Schedule{Kind: chat.Reminder}}
	o.at, o.Body = cutTime(rest)
	o.at.mayRepeat = true
	switch err := o.check(false); {
	case m.name == "":
		return d.Invalid(c.Line, whichConversation)
	case strings.TrimSpace(c.Rest) == "":
		return d.Run(showNumbers(d, how))
	case !isNumber || o.at.text == "":
		return d.Invalid(c.Line, how)
	case err != nil:
		return d.Refuse(err)
	}
	return d.Run(o.remind(m, false))
}

// statusUntil sets a status that ends by itself. Without a text, the present status is meant.
func statusUntil(at typedTime, text string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		o := &scheduling{Schedule: chat.Schedule{Kind: chat.StatusEnd, Body: strings.TrimSpace(text)}, at: at}
		if o.Body == "" {
			page, err := directoryPage(ctx, s, replica.ListPeople{Only: s.Profile.Device.Account})
			if err != nil {
				return r, err
			}
			if len(page.List) == 0 || page.List[0].Status == "" {
				return r, &problem.Error{Exit: exit.Usage, Text: "you have no status that could end", Hint: "give its text too"}
			}
			o.Body = page.List[0].Status
		}
		if err := statusPart.check(o.Body); err != nil {
			return r, err
		}
		return o.job(ctx, s)
	}
}

// typedStatusUntil is \status-until TIME [TEXT].
func typedStatusUntil(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	at, text := cutTime(c.Rest)
	if at.text == "" {
		return d.Invalid(c.Line, `it is \status-until TIME [TEXT], as in \status-until 14:00 at lunch`)
	}
	return d.Run(statusUntil(at, text))
}

// profileUntil is parley me with --until. The status comes first, so that a wrong time changes nothing.
func profileUntil(at typedTime, texts map[string]string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		status, given := texts[statusPart.word]
		if given && strings.TrimSpace(status) == "" {
			return cluster.JobResult{}, problem.Usage("--until needs a status that is not empty")
		}
		ends, err := statusUntil(at, status)(ctx, s)
		delete(texts, statusPart.word)
		if err != nil || len(texts) == 0 {
			return ends, err
		}
		rest, err := ownProfile(texts)(ctx, s)
		ends.Failed = err
		ends.Lines = append(ends.Lines, rest.Lines...)
		return ends, nil
	}
}

// statusEnd says at a terminal when the status ends, if it does and a server tells soon.
func statusEnd(ctx context.Context, s *cluster.Session, status string) (notes []string) {
	if status == "" || !s.Painter().People {
		return nil
	}
	ctx, cancel := s.Briefly(ctx)
	defer cancel()
	list, _ := s.Scheduled(ctx)
	zone, _ := localZone(s.Getenv)
	for _, item := range list {
		if item.Kind == chat.StatusEnd {
			notes = append(notes, "the status ends on "+render.Scheduled{Scheduled: item, Zone: zone}.When())
		}
	}
	return notes
}
