//! Items that keep their number until they are removed.

/// A list whose gaps are filled again.
#[derive(Debug)]
pub(crate) struct Slots<T> {
    items: Vec<Option<T>>,
    free: Vec<u32>,
}

impl<T> Default for Slots<T> {
    fn default() -> Self {
        Slots { items: Vec::new(), free: Vec::new() }
    }
}

impl<T> Slots<T> {
    /// Adds an item and returns its number.
    pub(crate) fn insert(&mut self, item: T) -> u32 {
        if let Some(number) = self.free.pop() {
            self.items[number as usize] = Some(item);
            return number;
        }
        self.items.push(Some(item));
        u32::try_from(self.items.len() - 1).expect("series are limited")
    }

    pub(crate) fn remove(&mut self, number: u32) -> Option<T> {
        let removed = self.items.get_mut(number as usize)?.take();
        if removed.is_some() {
            self.free.push(number);
        }
        removed
    }

    pub(crate) fn get(&self, number: u32) -> Option<&T> {
        self.items.get(number as usize)?.as_ref()
    }

    pub(crate) fn get_mut(&mut self, number: u32) -> Option<&mut T> {
        self.items.get_mut(number as usize)?.as_mut()
    }

    pub(crate) fn len(&self) -> usize {
        self.items.len() - self.free.len()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (u32, &T)> {
        (0..).zip(&self.items).filter_map(|(number, item)| Some((number, item.as_ref()?)))
    }

    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = (u32, &mut T)> {
        (0..).zip(&mut self.items).filter_map(|(number, item)| Some((number, item.as_mut()?)))
    }

    /// The numbers of the items for which `is_meant` is true.
    pub(crate) fn numbers(&self, is_meant: impl Fn(&T) -> bool) -> Vec<u32> {
        self.iter().filter(|(_, item)| is_meant(item)).map(|(number, _)| number).collect()
    }
}
