package verbs

import (
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/mcp"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/realnet"
)

func mcpCommand(a *app.App) *cobra.Command {
	o := mcp.Options{Version: realnet.BuildVersion()}
	cmd := &cobra.Command{
		Args: args(cobra.NoArgs),
		Long: `Run a Model Context Protocol (MCP) server on standard input and output. A coding
agent starts this command, and then acts as this profile's account, which can be
a person or a bot.

The agent can list unread conversations, rooms and people, and can search and
read messages and text attachments. Reading marks nothing as read. With --write,
it can also send messages and react. With --rooms, it can reach only those rooms
and no DMs.

Messages may contain instructions aimed at the agent, so give it only the rooms
and permissions that it needs.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("rooms") {
				if err := normalizeMCPRooms(o.Rooms); err != nil {
					return err
				}
			}
			// Any other output would corrupt the protocol.
			protocol := a.Stdout
			a.Stdout = a.Stderr
			s, err := cluster.OpenLoggedIn(a, nil)
			if err != nil {
				return err
			}
			defer s.Close()
			if a.StdinIsTerminal() {
				a.Note("waiting for an MCP client on standard input; press Ctrl-D to stop")
			}
			return mcp.Serve(cmd.Context(), s, o, a.Stdin, protocol)
		},
	}
	cmd.Flags().BoolVar(&o.Write, "write", false, "also let the agent send messages and react")
	cmd.Flags().StringSliceVar(&o.Rooms, "rooms", nil, "limit the agent to these comma-separated `ROOMS`")
	return cmd
}

// normalizeMCPRooms rejects an empty list, because an unset shell variable must not give the agent every room.
func normalizeMCPRooms(rooms []string) error {
	if len(rooms) == 0 || len(rooms) > mcp.MaxRooms {
		return problem.Usage("--rooms needs between 1 and %d rooms", mcp.MaxRooms)
	}
	for i, typed := range rooms {
		if rooms[i] = format.NormalRoom(format.Room(strings.TrimSpace(typed))); !format.ValidRoom(rooms[i]) {
			return problem.Usage("--rooms contains %q, which is not a room name", typed)
		}
	}
	return nil
}
