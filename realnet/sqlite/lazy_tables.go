package sqlite

import "parley/core/row"

// A table that is marked Later is created lazily, in the transaction that inserts its first row. Earlier versions
// reject a store that has an unknown table, and a downgrade must remain possible until a newer feature level is active.

// lacks reports whether t is a lazy table that has not been created yet. Such a table is treated as empty.
func (c *conn) lacks(t *row.Table) (bool, error) {
	if !t.Later || c.made[t.Name] != 0 {
		return false, nil
	}
	// Checking the schema version is far cheaper than listing the tables, and a read may call this once per key range.
	version, err := c.number("PRAGMA schema_version")
	if err != nil || (c.made != nil && version == c.madeAt) {
		return err == nil, err
	}
	made, err := c.roots()
	if err != nil {
		return false, err
	}
	c.made = made
	c.madeAt = version
	return made[t.Name] == 0, nil
}

// provide creates the lazy table t if it does not exist yet.
func (c *conn) provide(t *row.Table) error {
	if lacks, err := c.lacks(t); !lacks || err != nil {
		return err
	}
	return c.exec(schema(t))
}

// clear deletes all rows of t.
func (c *conn) clear(t *row.Table) error {
	if lacks, err := c.lacks(t); lacks || err != nil {
		return err
	}
	return c.run(clearSQL(t))
}
