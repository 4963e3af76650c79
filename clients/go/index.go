package lockkeeper

// index is a multimap. A key is removed with its last value.
type index[K, V comparable] map[K]map[V]struct{}

func (i index[K, V]) add(key K, value V) {
	if i[key] == nil {
		i[key] = map[V]struct{}{}
	}
	i[key][value] = struct{}{}
}

func (i index[K, V]) remove(key K, value V) (wasThere bool) {
	_, wasThere = i[key][value]
	if delete(i[key], value); len(i[key]) == 0 {
		delete(i, key)
	}
	return wasThere
}
