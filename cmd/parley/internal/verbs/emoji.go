package verbs

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/sys/bounded"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/geotag"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
	"parley/internal/text/emojiname"
	"parley/realnet/client"
	"parley/realnet/progress"
)

// emojiVerbs are the command table's entries for custom emoji.
var emojiVerbs = []verb{
	{use: "emoji", short: "Manage custom emoji", group: groupMessages, command: parentCommand},
	{use: "emoji add [NAME] FILE|FOLDER", short: "Add custom emoji from an image or a folder of images",
		command:  addEmojiCommand,
		examples: []string{"parley emoji add shipit squirrel.png", "parley emoji add ~/slack-emoji"}},
	{use: "emoji list", short: "List custom emoji and who added them", command: listEmojiCommand},
	{use: "emoji remove NAME", short: "Remove a custom emoji", arguments: []argument{argCustomEmoji},
		command: removeEmojiCommand, examples: []string{"parley emoji remove shipit"}},
	{line: `\emoji [WHAT …]`, help: "list custom emoji, add NAME FILE, or remove NAME", section: linemode.Anywhere,
		arguments: []argument{argPaths, argEmoji}, words: []string{"add", "list", "remove"}, typed: handleEmojiLine},
}

type emojiJSON struct {
	V      int    `json:"v"`
	T      string `json:"t"`     // always "emoji"
	State  string `json:"state"` // active, added, unchanged, refused, removed
	Name   string `json:"name"`
	By     string `json:"by,omitempty"`
	Type   string `json:"type,omitempty"`
	Size   int64  `json:"size,omitempty"`
	Width  uint32 `json:"width,omitempty"`
	Height uint32 `json:"height,omitempty"`
	Key    string `json:"key,omitempty"` // key of the image file
	Pos    uint64 `json:"pos,omitempty"`
	Path   string `json:"path,omitempty"` // local path of the image to add
	Code   string `json:"code,omitempty"` // error code, if rejected
	Why    string `json:"why,omitempty"`
}

func emojiObject(e chat.CustomEmoji, state string) emojiJSON {
	f := e.File
	mediaType, _ := f.EmojiMediaType()
	return emojiJSON{V: 1, T: "emoji", State: state, Name: e.Name, By: e.By,
		Type: mediaType, Size: f.Size, Width: f.Width, Height: f.Height, Key: photoKey(f.Key())}
}

// emojiCode returns an emoji name in the :name: form used in messages.
func emojiCode(name string) string { return ":" + safe.Text(name) + ":" }

func addEmojiCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: cobra.MatchAll(args(cobra.RangeArgs(1, 2)), rejectEmptyArgs),
		Long: `Add a custom emoji that everyone can use as :NAME: in messages and reactions.
The image must be a PNG, GIF, JPEG or WebP of at most 256 KiB and 1024×1024
pixels. Location metadata is removed.

NAME can contain lowercase letters in any writing system, digits and _ - + ',
and must not be the name of a standard emoji. It defaults to the file name:
"Party Parrot.gif" becomes :party_parrot:.

Pass a FOLDER to add all its files, except hidden files and subfolders. If a
file is rejected, the rest are still added and the exit code reflects the first
error. The command is safe to retry, because it skips emoji that already exist
with the same image.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			return runSingle(withProgress(cmd.Context(), a), a, addEmoji(list))
		},
	}
}

func listEmojiCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.NoArgs),
		Long: `List each custom emoji's name, image type, size and creator. To see the images,
use the web app.`,
		RunE: func(cmd *cobra.Command, _ []string) error { return runSingle(cmd.Context(), a, listEmoji) },
	}
}

func removeEmojiCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: cobra.MatchAll(args(cobra.ExactArgs(1)), rejectEmptyArgs),
		Long: `Remove a custom emoji and its image. You must be an administrator or the member
who added it. Messages and reactions that use the emoji show its name instead,
until someone adds another emoji with that name.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			return runSingle(cmd.Context(), a, removeEmoji(list[0]))
		},
	}
}

func handleEmojiLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	what, rest := linemode.CutWord(strings.TrimSpace(c.Rest))
	paths, text, whole := linemode.CutPaths(rest)
	arePaths := whole && text == "" && !slices.Contains(paths, "-") && !slices.Contains(paths, "")
	switch names := strings.Fields(rest); {
	case what == "" || (what == "list" && len(names) == 0):
		return d.Run(listEmoji)
	case what == "remove" && len(names) == 1:
		return d.Run(removeEmoji(names[0]))
	case what != "add" || !arePaths || len(paths) < 1 || len(paths) > 2:
		return d.Invalid(c.Line,
			`usage: \emoji list, add NAME FILE, add FOLDER or remove NAME; put a path with spaces in quotes`)
	}
	return d.Transfer(func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		// A script may pipe in untrusted lines, which must not be able to upload local files.
		if !s.StdinIsTerminal() {
			return cluster.JobResult{}, &problem.Error{Exit: exit.Usage, Text: `\emoji add works only at a terminal`,
				Hint: "in a script, use parley emoji add NAME FILE"}
		}
		paths[len(paths)-1] = linemode.ExpandHome(paths[len(paths)-1], s.Getenv)
		return addEmoji(paths)(ctx, s)
	})
}

func listEmoji(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
	all, err := s.CustomEmoji(ctx)
	var rows [][]string
	for _, e := range all.List {
		by := ""
		if e.By != "" {
			by = "by " + safe.Text(e.By)
		}
		kind := safe.Text(strings.TrimPrefix(e.File.Type, "image/"))
		rows = append(rows, []string{emojiCode(e.Name), kind, fmt.Sprintf("%d×%d", e.File.Width, e.File.Height), by})
	}
	for i, line := range overview.Table(rows) {
		r.Add(emojiObject(all.List[i], "active"), line)
	}
	if len(rows) == 0 {
		r.Notes = []string{s.Complete("There are no custom emoji. To add one, run parley emoji add NAME FILE.")}
	}
	return r, err
}

func removeEmoji(word string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		name := emojiname.Normalize(word)
		d := problem.Details{Emoji: cmp.Or(name, word)}
		if !chat.ValidEmojiName(name) {
			return r, problem.Refusal(0, string(chat.NoSuchEmoji), d).Local()
		}
		reply, err := s.SubmitAndWait(ctx, chat.RemoveEmoji{Name: name}, d)
		object := emojiJSON{V: 1, T: "emoji", State: "removed", Name: name, Pos: uint64(reply.Pos.Index)}
		return cluster.CommittedResult(reply, object, "Removed "+emojiCode(name)+"."), err
	}
}

// addEmoji returns a job that adds custom emoji. words holds a name and a file, only a file, or a folder.
func addEmoji(words []string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		path := words[len(words)-1]
		info, err := os.Stat(path)
		isFolder := err == nil && info.IsDir() && path != "-"
		name := emojiname.FromFileName(filepath.Base(path))
		switch {
		case len(words) == 2 && isFolder:
			return cluster.JobResult{}, problem.Usage("omit NAME when adding a folder: each emoji is named after its file")
		case len(words) == 2:
			name = emojiname.Normalize(words[0])
		case path == "-":
			return cluster.JobResult{}, problem.Usage("an emoji name is required when the image is read from standard input: parley emoji add NAME -")
		}
		all, err := s.CustomEmoji(ctx)
		if err != nil {
			return cluster.JobResult{}, err
		}
		adder := newEmojiAdder(s, all)
		if isFolder {
			return adder.addFolder(ctx, path)
		}
		err = adder.add(ctx, name, path)
		return adder.result, err
	}
}

// emojiAdder adds images sequentially, so that the client can wait whenever it hits the cluster's rate limit.
type emojiAdder struct {
	session *cluster.Session
	known   map[string]chat.CustomEmoji // existing emoji, by name
	result  cluster.JobResult

	added, unchanged int
}

func newEmojiAdder(s *cluster.Session, all replica.EmojiList) *emojiAdder {
	a := &emojiAdder{session: s, known: map[string]chat.CustomEmoji{}}
	for _, e := range all.List {
		a.known[e.Name] = e
	}
	return a
}

// addFolder adds every image in a folder. It continues after an error that concerns one file, and stops at an error
// that would also affect the next.
func (a *emojiAdder) addFolder(ctx context.Context, folder string) (cluster.JobResult, error) {
	paths, notes, err := listImageFiles(folder)
	if err != nil {
		return a.result, err
	}
	a.result.Notes = notes
	line := progress.From(ctx)
	defer line.Start("adding emoji", int64(len(paths)), progress.Items)()
	var refusals []*problem.Error
	for _, path := range paths {
		name := emojiname.FromFileName(filepath.Base(path))
		err := a.add(ctx, name, path)
		line.Add(1)
		if err == nil {
			continue
		}
		p := problem.From(err)
		if !slices.Contains([]int{exit.Data, exit.NoInput, exit.NameTaken}, p.Exit) {
			a.result.Failed = err
			break
		}
		refusals = append(refusals, p)
		a.noteRefusal(name, path, p)
	}
	summary := fmt.Sprintf("of %s, %d added, %d unchanged, %d refused",
		format.Count(len(paths), "file"), a.added, a.unchanged, len(refusals))
	if a.result.Failed != nil || len(refusals) == 0 {
		a.result.Notes = append(a.result.Notes, summary)
	} else {
		a.result.Failed = &problem.Error{Exit: refusals[0].Exit, Code: refusals[0].Code,
			Class: refusals[0].Class, Text: summary,
			Hint: "rename or replace the rejected files, and add the folder again"}
	}
	return a.result, nil
}

func (a *emojiAdder) noteRefusal(name, path string, p *problem.Error) {
	text := p.Text
	if file := strconv.Quote(filepath.Base(path)); !strings.HasPrefix(text, file) {
		text = file + ": " + text
	}
	object := emojiJSON{V: 1, T: "emoji", State: "refused", Name: name, Path: path, Code: p.Code, Why: p.Text}
	a.result.Add(object, "Refused: "+safe.Text(text))
}

// listImageFiles returns a folder's files sorted by name, excluding those that file managers hide.
func listImageFiles(folder string) (paths, notes []string, _ error) {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return nil, nil, outgoingFile{path: folder}.readError(err)
	}
	for _, e := range entries {
		path := filepath.Join(folder, e.Name())
		switch info, err := os.Stat(path); {
		case strings.HasPrefix(e.Name(), "."),
			slices.Contains([]string{"thumbs.db", "desktop.ini"}, strings.ToLower(e.Name())):
		case err != nil, info.Mode().IsRegular():
			// Include a broken symlink so that it is reported like any other unreadable file.
			paths = append(paths, path)
		case info.IsDir():
			notes = append(notes, fmt.Sprintf("skipped the subfolder %q", e.Name()))
		default:
			notes = append(notes, fmt.Sprintf("skipped %q, which is not a regular file", e.Name()))
		}
	}
	if len(paths) == 0 {
		return nil, nil, &problem.Error{Exit: exit.NoInput, Text: fmt.Sprintf("the folder %q has no files", folder),
			Hint: "hidden files and subfolders are skipped; pass the folder that contains the images"}
	}
	return paths, notes, nil
}

// add creates one emoji, unless it already exists with the same image.
func (a *emojiAdder) add(ctx context.Context, name, path string) error {
	d := problem.Details{Emoji: cmp.Or(name, filepath.Base(path)), File: filepath.Base(path)}
	if d.Why = emojiname.Check(name); d.Why != nil {
		return problem.Refusal(0, string(chat.BadEmojiName), d).Local()
	}
	picture, err := a.read(ctx, path, d)
	if err != nil {
		return err
	}
	e, isKnown := a.known[name]
	object := emojiObject(e, "unchanged")
	text := emojiCode(name) + " already exists."
	switch {
	case !isKnown:
		if object, err = a.upload(ctx, picture, d); err != nil {
			return err
		}
		a.added++
		text = "Added " + emojiCode(name) + "."
	case e.File.Sum != sha256.Sum256(picture):
		return problem.Refusal(0, string(chat.EmojiTaken), d).Local()
	default:
		a.unchanged++
	}
	object.Path = path
	a.result.Add(object, text)
	return nil
}

// read returns an image with its location metadata removed, because every user can download an emoji.
func (a *emojiAdder) read(ctx context.Context, path string, d problem.Details) ([]byte, error) {
	list := []outgoingFile{{path: path, name: d.File}}
	defer closeFiles(list)
	if err := openFiles(ctx, a.session, list, chat.MaxEmojiBytes); err != nil {
		return nil, err
	}
	f := list[0]
	switch {
	case f.Size() == 0:
		return nil, problem.Refusal(0, string(chat.Empty), d).Local()
	case f.Size() > chat.MaxEmojiBytes:
		d.Label = "emoji-file=" + format.Size(chat.MaxEmojiBytes)
		return nil, problem.Refusal(0, string(chat.TooLarge), d).Local()
	}
	without, hadLocation, err := geotag.Remove(f.SectionReader)
	if err != nil {
		return nil, f.readError(err)
	}
	if hadLocation {
		a.session.Note("removed the location metadata from the upload of %q", d.File)
	}
	picture, err := bounded.ReadAll(without, chat.MaxEmojiBytes)
	if err != nil {
		return nil, f.readError(err)
	}
	return picture, nil
}

// upload uploads an image and registers it as the emoji named d.Emoji.
func (a *emojiAdder) upload(ctx context.Context, picture []byte, d problem.Details) (emojiJSON, error) {
	s := a.session
	u := client.Upload{Name: d.Emoji, Size: int64(len(picture)), Content: bytes.NewReader(picture), ForEmoji: true}
	file, err := s.Link.Upload(ctx, u)
	if err != nil {
		return emojiJSON{}, problem.OfEmojiUpload(err, d.File, d.Emoji)
	}
	reply, err := s.SubmitAndWait(ctx, chat.AddEmoji{Name: d.Emoji, File: file.ID}, d)
	s.DropFiles(ctx, event.FilesOf(file), err)
	if err != nil {
		return emojiJSON{}, err
	}
	a.known[d.Emoji] = chat.CustomEmoji{Name: d.Emoji, File: file, By: s.Profile.Device.Account}
	a.result.Pos = uint64(reply.Pos.Index)
	object := emojiObject(a.known[d.Emoji], "added")
	object.Pos = a.result.Pos
	return object, nil
}
