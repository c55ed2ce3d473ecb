package sqlite

import "parley/core/row"

// A table that is marked Later is made with its first row, in the same transaction. Earlier versions refuse a store
// with a table that they do not know, and a server can go back to one until a newer feature level is in force.

// lacks says whether t is not made yet. Then it counts as empty.
func (c *conn) lacks(t *row.Table) (bool, error) {
	if !t.Later || c.made[t.Name] != 0 {
		return false, nil
	}
	// far cheaper than the list, and a read may ask for each of its ranges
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

// provide makes t if it is not made yet.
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
