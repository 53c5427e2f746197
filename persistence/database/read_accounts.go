package database

import (
	"context"
	"errors"

	"nactor/internal/auth"
)

// ReadAccounts returns the users, roles and permissions of a database, without opening a [Store].
func ReadAccounts(ctx context.Context, o Options) (tables auth.Tables, err error) {
	o.setDefaults()
	s := &Store{opt: o}
	if err := s.openServers(); err != nil {
		return tables, err
	}
	server, err := s.chooseServer(ctx)
	if err == nil {
		err = (&primary{server: server}).run(ctx, longTimeout, func(q session) (err error) {
			if q.columns, err = q.readColumns(); err == nil {
				tables, err = q.accounts()
			}
			return err
		})
	}
	return tables, errors.Join(err, s.closeServers())
}
