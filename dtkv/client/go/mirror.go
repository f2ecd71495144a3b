package dongting

import (
	"context"
	"sort"
	"sync"
)

// A Mirror is a local copy of a subtree that follows the cluster. It applies each write atomically,
// and keeps its last state during an outage. Do not modify the values that it returns.
type Mirror struct {
	watcher *Watcher

	mutex   sync.RWMutex
	items   map[Path]Item
	changed chan struct{}
	err     error
}

// Mirror returns once the copy is complete. It follows the cluster until ctx ends or you close it.
func (c *Client) Mirror(ctx context.Context, path Path) (*Mirror, error) {
	watcher, err := c.Watch(ctx, path, WatchOptions{Initial: true})
	if err != nil {
		return nil, err
	}
	state, ok := <-watcher.Events()
	if !ok {
		return nil, watcher.Err()
	}
	m := &Mirror{watcher: watcher, items: map[Path]Item{}, changed: make(chan struct{})}
	m.apply(state)
	go m.follow()
	return m, nil
}

func (m *Mirror) follow() {
	for event := range m.watcher.Events() {
		m.apply(event)
	}
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.err = m.watcher.Err()
	close(m.changed)
}

func (m *Mirror) apply(event Event) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if event.Reset {
		m.items = make(map[Path]Item, len(event.Changes))
	}
	for _, change := range event.Changes {
		if change.Removed {
			delete(m.items, change.Path)
		} else {
			m.items[change.Path] = change.Item
		}
	}
	close(m.changed)
	m.changed = make(chan struct{})
}

// Get returns the item with this full path, and whether it exists.
func (m *Mirror) Get(path Path) (Item, bool) {
	m.mutex.RLock()
	defer m.mutex.RUnlock()
	item, ok := m.items[path]
	return item, ok
}

// Items returns all keys and directories at one moment, ordered by path.
func (m *Mirror) Items() []Item {
	m.mutex.RLock()
	items := make([]Item, 0, len(m.items))
	for _, item := range m.items {
		items = append(items, item)
	}
	m.mutex.RUnlock()
	sort.Slice(items, func(i, j int) bool { return items[i].Path.dotted < items[j].Path.dotted })
	return items
}

// Changed returns a channel that is closed at the next change, or when the mirror ends.
// To miss no change, call it before you read.
func (m *Mirror) Changed() <-chan struct{} {
	m.mutex.RLock()
	defer m.mutex.RUnlock()
	return m.changed
}

// Err is nil until the mirror has ended, and then says why.
func (m *Mirror) Err() error {
	m.mutex.RLock()
	defer m.mutex.RUnlock()
	return m.err
}

// Close ends the mirror with context.Canceled.
func (m *Mirror) Close() { m.watcher.Close() }
