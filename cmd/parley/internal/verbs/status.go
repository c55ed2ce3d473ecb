package verbs

import (
	"context"
	"runtime/debug"

	"github.com/spf13/cobra"

	"parley/core/session"
	"parley/internal/terminal/app"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/realnet"
	"parley/realnet/client"
)

func statusCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			link, err := a.Dial(a.ClientConfig())
			if err != nil {
				return err
			}
			defer link.Close()
			ctx, cancel := context.WithTimeout(cmd.Context(), a.Settings.Timeout)
			defer cancel()
			return printStatus(a, link.Status(ctx))
		},
	}
}

// printStatus prints each server's status. It returns an error if no server responded.
func printStatus(a *app.App, list []client.ServerStatus) error {
	up := 0
	for i := range list {
		if err := a.Show(render.StatusObject(&list[i]), render.StatusLine(&list[i])); err != nil {
			return err
		}
		if list[i].Err == nil {
			up++
		}
	}
	if up == 0 {
		for i := range list {
			if p := problem.Obstacle(list[i].Err); p != nil {
				return p
			}
		}
		return &problem.Error{Exit: exit.NotApplied, Code: "E_UNAVAILABLE",
			Class: problem.ClassName(session.NotApplied),
			Text:  "none of the servers responded", Hint: a.NoServerHint()}
	}
	return nil
}

func versionCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args:        args(cobra.NoArgs),
		Annotations: map[string]string{offline: "here is nobody to talk to"},
		RunE: func(*cobra.Command, []string) error {
			return a.Show(render.VersionJSON{V: 1, T: "version", Version: realnet.BuildVersion(), Go: goVersion()},
				"parley "+realnet.BuildVersion()+" "+goVersion())
		},
	}
}

func goVersion() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		return info.GoVersion
	}
	return "unknown"
}
