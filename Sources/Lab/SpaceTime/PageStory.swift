/// The list of all events' sentences, which moves in step with the diagram.
enum PageStory {
    static let text = #"""
        const isSmall = () => innerWidth <= 760 || innerHeight <= 480;
        // Of a long run so many sentences are in the page, around the current one.
        const LISTED = 2000;
        let listed = { run: null, from: 0, to: 0 };

        function listStory() {
          const from = Math.max(0, Math.min(current - LISTED / 2, run.events.length - LISTED));
          listed = { run, from, to: Math.min(run.events.length, from + LISTED) };
          $('story').replaceChildren(...run.events.slice(from, listed.to).map((event, place) => {
            const item = document.createElement('li'), who = name(event.process);
            item.id = `event-${from + place + 1}`;
            item.dataset.number = from + place + 1;
            item.setAttribute('role', 'option');
            item.textContent = event.sentence.includes(who) ? event.sentence : `${who}: ${event.sentence}`;
            if (event.kind === 'violation') item.className = 'wrong';
            return item;
          }));
        }

        function showStory() {
          if (!document.body.classList.contains('told')) return;
          const box = $('story'), margin = 20;
          if (listed.run !== run || listed.from > 0 && current < listed.from + margin
            || listed.to < run.events.length && current >= listed.to - margin) listStory();
          box.querySelector('[aria-selected=true]')?.removeAttribute('aria-selected');
          const item = box.children[current - listed.from];
          if (!item) return;
          item.setAttribute('aria-selected', 'true');
          box.setAttribute('aria-activedescendant', item.id);
          const top = item.offsetTop - box.scrollTop;
          if (top < 0 || top + item.offsetHeight > box.clientHeight) {
            box.scrollTop = item.offsetTop - Math.max(0, box.clientHeight - item.offsetHeight) / 2;
          }
        }

        // On a small screen the list takes the place of the panel, so it is there only when asked for.
        function offerStory(isShown) {
          document.body.classList.toggle('told', isShown);
          $('tell').setAttribute('aria-pressed', isShown);
        }
        offerStory(!isSmall());
        matchMedia('(max-width: 760px), (max-height: 480px)').addEventListener('change', () => {
          offerStory(!isSmall());
          $('legendbox').open = !isSmall();
          go(current);
        });
        $('tell').addEventListener('click', () => {
          offerStory(!document.body.classList.contains('told'));
          go(current);
        });
        $('story').addEventListener('click', event => {
          const item = event.target.closest('li');
          if (item) go(+item.dataset.number - 1);
        });
        """#
}
