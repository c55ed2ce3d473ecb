package verbs

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
)

// In this file, an empty account name means the user's own account.

// allOtherDevices is accepted instead of a device ID to select all of an account's devices except this one.
const allOtherDevices = "others"

type deviceJSON struct {
	V    int    `json:"v"`
	T    string `json:"t"`
	Name string `json:"name"`
	overview.Device
}

type devicesEndedJSON struct {
	V     int    `json:"v"`
	T     string `json:"t"`
	Name  string `json:"name"`
	Ended uint64 `json:"ended"`
}

func listDevicesCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return runSingle(cmd.Context(), a, listDevices("")) },
	}
}

func endDeviceCommand(a *app.App) *cobra.Command {
	var v revocation
	return v.addTo(&cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		Long: `Sign out one of your other devices immediately. Pass an ID from
parley device list, or "others" for every device except this one.

Anyone who knows your password can sign in again. To change it, run
parley passwd.

An email address that those devices added is removed. At a terminal, you are
shown everything that would stop, and are asked whether to keep it.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			v.device = list[0]
			return runSingle(cmd.Context(), a, v.ownJob(endDevices("", list[0])))
		},
	}, true)
}

func userDevicesCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, list []string) error {
			return runSingle(cmd.Context(), a, withUserName(list[0], listDevices))
		},
	}
}

func userLogoutCommand(a *app.App) *cobra.Command {
	var v revocation
	return v.addTo(&cobra.Command{
		Args: args(cobra.RangeArgs(1, 2)),
		Long: `Sign NAME out on all devices, or on one device if you pass an ID from
parley user devices NAME. The password does not change. If NAME is your own
account, this device stays signed in. An email address that those devices added
is removed, because it could reset the password.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			return runSingle(cmd.Context(), a, logOutUser(&v, list))
		},
	}, true)
}

func handleDevicesLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	switch words := strings.Fields(c.Rest); len(words) {
	case 0:
		return d.Run(listDevices(""))
	case 1:
		return d.Run(withUserName(words[0], listDevices))
	}
	return d.Invalid(c.Line, `usage: \devices, or for administrators \devices NAME`)
}

func handleEndDeviceLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	if words, v := cutKeepFlags(c.Rest); len(words) == 1 {
		v.device = words[0]
		return v.askInLineMode(d, func(d *linemode.Dialogue) []linemode.Action {
			return d.Run(v.job("", endDevices("", words[0])))
		})
	}
	return d.Invalid(c.Line, `usage: \end ID or \end others; \devices lists the IDs`)
}

func handleKickLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	if words, v := cutKeepFlags(c.Rest); len(words) == 1 || len(words) == 2 {
		return d.Run(logOutUser(v, words))
	}
	return d.Invalid(c.Line, `usage: \kick NAME, or \kick NAME ID for one device; \devices NAME lists the IDs`)
}

// withUserName strips any leading @ from a typed account name and returns job(name). If the name is invalid, it returns
// a job that fails.
func withUserName(name string, job func(name string) cluster.Job) cluster.Job {
	if name = strings.TrimPrefix(name, "@"); format.ValidName(name) {
		return job(name)
	}
	return func(context.Context, *cluster.Session) (cluster.JobResult, error) {
		return cluster.JobResult{}, problem.Refusal(0, "E_BAD_NAME", problem.Details{Name: name}).Local()
	}
}

// logOutUser returns a job that signs a user out. words holds an account name and an optional device ID.
func logOutUser(v *revocation, words []string) cluster.Job {
	return withUserName(words[0], func(name string) cluster.Job {
		return v.job(name, endDevices(name, append(words, allOtherDevices)[1]))
	})
}

func queryDevices(ctx context.Context, s *cluster.Session, name string) (*replica.DeviceList, error) {
	reply, err := s.Query(ctx, replica.ListDevices{Name: name}, problem.Details{Name: name})
	return requireList(reply.Devices, err)
}

// requireList returns a protocol error if a successful response is missing its list.
func requireList[T any](list *T, err error) (*T, error) {
	if err == nil && list == nil {
		err = &problem.Error{Exit: exit.Protocol, Text: "the server's response is incomplete; try again"}
	}
	return list, err
}

func listDevices(name string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		list, err := queryDevices(ctx, s, name)
		if err != nil {
			return r, err
		}
		for _, d := range overview.Devices(list.Devices) {
			r.Add(deviceJSON{1, "device", list.Name, d}, d.String())
		}
		if len(list.Devices) == 0 {
			r.Notes = []string{safe.Text(list.Name) + " is not signed in on any device."}
		}
		return r, nil
	}
}

func endDevices(name, id string) revoker {
	return func(keep chat.Keep) cluster.Job { return endDevicesKeeping(name, id, keep) }
}

func endDevicesKeeping(name, id string, keep chat.Keep) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		list, err := queryDevices(ctx, s, name)
		if err != nil {
			return r, err
		}
		cmd := chat.EndDevices{Name: name, All: id == allOtherDevices, Keep: keep}
		if !cmd.All {
			d, err := overview.FindDevice(list.Devices, id)
			switch {
			case err != nil && name == "":
				return r, &problem.Error{Exit: exit.NoSuch, Text: err.Error(), Hint: "run parley device list to see device IDs"}
			case err != nil:
				return r, &problem.Error{Exit: exit.NoSuch, Text: err.Error(),
					Hint: "run parley user devices " + name + " to see device IDs"}
			case d.Current:
				return r, &problem.Error{Exit: exit.Refused, Code: string(chat.Yourself), Text: "that is the device you are using",
					Hint: "run parley logout to sign out here"}
			}
			cmd.Device = d.ID
		}
		reply, err := s.SubmitAndWait(ctx, cmd, problem.Details{Name: name})
		return cluster.CommittedResult(reply, devicesEndedJSON{1, "devices", list.Name, reply.Result.Discarded},
			overview.SignedOutMessage(reply.Result.Discarded)), err
	}
}
