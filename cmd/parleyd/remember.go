package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"sync"
	"unicode/utf8"
)

// remembered is what a server keeps from one start to the next: values as a command line has them, most under the name of
// their flag. Versions 0.1 and 0.2 ignore the file, and recover leaves it in place.
type remembered map[string]string

// What a remembered flag takes besides a value of its own.
const (
	off       = "off"
	byDefault = "default" // forget the value
)

// with gives a copy in which some values are replaced.
func (r remembered) with(changes remembered) remembered {
	next := remembered{}
	maps.Copy(next, r)
	maps.Copy(next, changes)
	return next
}

func rememberedFile(data string) string { return filepath.Join(data, "serve.json") }

// recall reads what the server in data remembers. A server without the file remembers nothing.
func recall(data string) (remembered, error) {
	text, err := os.ReadFile(rememberedFile(data))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	var r remembered
	if err := json.Unmarshal(text, &r); err != nil {
		return nil, fmt.Errorf("%s is damaged: %w", rememberedFile(data), err)
	}
	return r, nil
}

var remembering sync.Mutex

// remember changes some values durably, and keeps the others. An empty value is forgotten, and a damaged file is replaced.
// Only one process may call it for a directory at a time.
func remember(data string, changes remembered) error {
	remembering.Lock()
	defer remembering.Unlock()
	old, err := recall(data)
	if errors.As(err, new(*fs.PathError)) {
		return err
	}
	next := old.with(nil)
	for name, value := range changes {
		if !utf8.ValidString(value) { // JSON would keep another text
			return fmt.Errorf("%q is not UTF-8", value)
		}
		if next[name] = value; value == "" {
			delete(next, name)
		}
	}
	if err == nil && maps.Equal(next, old) {
		return nil
	}
	text, _ := json.MarshalIndent(next, "", "  ") // plain data
	return replaceFile(rememberedFile(data), append(text, '\n'))
}

// replaceFile durably gives a file that only its owner may read new content: all of it, or none.
func replaceFile(file string, text []byte) error {
	dir := filepath.Dir(file)
	_ = os.Remove(file + ".new") // one that is there may be readable by others, or a link. If it stays, the next step fails
	f, err := os.OpenFile(file+".new", os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err = errors.Join(err, giveToOwnerOf(dir, f), f.Sync(), f.Close()); err != nil {
		return err
	}
	return errors.Join(os.Rename(f.Name(), file), syncDir(dir))
}
