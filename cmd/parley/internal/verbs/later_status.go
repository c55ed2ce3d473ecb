package verbs

import (
	"context"
	"strings"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/text/when"
)

// This file implements statuses that expire automatically.

// statusUntil returns a job that sets a status with an expiry time. If text is empty, it keeps the current status.
func statusUntil(at typedTime, text string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		at.text = when.OfStatusEnd(at.text)
		o := &scheduleRequest{Schedule: chat.Schedule{Kind: chat.StatusExpiry, Body: strings.TrimSpace(text)}, at: at}
		if o.Body == "" {
			page, err := directoryPage(ctx, s, replica.ListPeople{Only: s.Profile.Device.Account})
			if err != nil {
				return r, err
			}
			if len(page.List) == 0 || page.List[0].Status == "" {
				return r, &problem.Error{Exit: exit.Usage, Text: "you have not set a status",
					Hint: "add the status text"}
			}
			o.Body = page.List[0].Status
		}
		if err := statusField.check(o.Body); err != nil {
			return r, err
		}
		return o.job(ctx, s)
	}
}

// handleStatusUntilLine handles \status-until TIME [TEXT], which sets a status that expires.
func handleStatusUntilLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	at, text := cutTime(c.Rest)
	if at.text == "" {
		return d.Invalid(c.Line, `usage: \status-until TIME [TEXT], as in \status-until 14:00 at lunch`)
	}
	return at.confirmAmPm(d, func(d *linemode.Dialogue) []linemode.Action {
		return d.Run(statusUntil(at, text))
	})
}

// profileUntil returns the job for "parley me --until". It sets the status first, so that an invalid time changes
// nothing.
func profileUntil(at typedTime, texts map[string]string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		status, given := texts[statusField.word]
		if given && strings.TrimSpace(status) == "" {
			return cluster.JobResult{}, problem.Usage("--until requires a status text")
		}
		ends, err := statusUntil(at, status)(ctx, s)
		delete(texts, statusField.word)
		if err != nil || len(texts) == 0 {
			return ends, err
		}
		rest, err := ownProfileJob(texts)(ctx, s)
		ends.Failed = err
		ends.Lines = append(ends.Lines, rest.Lines...)
		return ends, nil
	}
}

// statusExpiryNotes returns a note saying when the status expires. It does so only if a server responds quickly.
func statusExpiryNotes(ctx context.Context, s *cluster.Session, status string) (notes []string) {
	if status == "" {
		return nil
	}
	ctx, cancel := s.Briefly(ctx)
	defer cancel()
	list, _ := s.Scheduled(ctx)
	zone, _ := localZone(s.Getenv)
	for _, item := range list {
		if item.Kind == chat.StatusExpiry {
			notes = append(notes, "the status expires on "+render.ScheduledItem{Scheduled: item, Zone: zone}.When())
		}
	}
	return notes
}
