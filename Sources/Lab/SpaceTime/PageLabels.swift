/// The script that labels the messages on a page. A label lies on its own arrow and touches no other arrow. A
/// label without a free position is left out; the tooltip and the side panel still show it.
enum PageLabels {
    static let text: String = #"""
        function touches([x1, y1], [x2, y2], [cx, cy], half) {
          const dx = (x2 - x1) / 2, dy = (y2 - y1) / 2, ox = x1 + dx - cx, oy = y1 + dy - cy;
          return Math.abs(ox) <= half + Math.abs(dx) && Math.abs(oy) <= 9 + Math.abs(dy)
            && Math.abs(dx * oy - dy * ox) <= half * Math.abs(dy) + 9 * Math.abs(dx);
        }

        const crosses = ({ points }, center, half) => points.some((point, i) => i > 0 && touches(points[i - 1], point, center, half));
        const covers = (text, [cx, cy], half) => Math.abs(text.y - cy - 4) < 15 && text.x + text.wide >= cx - half && cx + half >= text.x;

        // A mark takes the position beside its event that touches the fewest arrows.
        function placeMarks(from, to, arrows, taken) {
          return [...marks].filter(([index]) => index >= Math.max(0, from) && index <= to).map(([index, text]) => {
            const half = text.length * 3.7, offsets = [[0, 21], [-half, 21], [half, 21], [0, 36]];
            const positions = offsets.flatMap(([dx, dy]) => [-dy, dy].map(side => [x(index) + dx, y(run.events[index].process) + side]));
            const costs = positions.map(at => arrows.filter(it => crosses(it, at, half)).length + 1000 * taken.some(it => covers(it, at, half)));
            const [cx, cy] = positions[costs.indexOf(Math.min(...costs))];
            taken.push({ x: cx - half, y: cy + 4, wide: 2 * half });
            return element('text', { class: index > current ? 'mark later' : 'mark', x: cx, y: cy + 4 }, text);
          });
        }

        function labelPositions({ points, apex, isOpen }, half) {
          if (apex) return [[apex[0], apex[1] - 6]];
          const [[x1, y1], [x2, y2]] = points, positions = isOpen ? [[x2 + half + 2, y2]] : [];
          for (let step = 1; step < 36 && Math.hypot(x2 - x1, y2 - y1) > 40; step++) {
            const part = .5 + (step >> 1) * (step % 2 ? -.025 : .025);
            positions.push([x1 + (x2 - x1) * part, y1 + (y2 - y1) * part]);
          }
          const onLine = positions.slice(isOpen ? 1 : 0), side = y2 > y1 ? 10 : -10;
          return [...positions, ...isOpen ? [[x2 + half, y2 + side]] : [],
            ...half > 16 ? onLine.flatMap(([cx, cy]) => [[cx + half - 10, cy], [cx - half + 10, cy]]) : []];
        }

        function placeLabels(arrows, taken) {
          // Reading these from the element is slow, so they are read once.
          const { scrollLeft, clientWidth } = $('diagram'), made = [];
          const wanted = arrows.filter(it => it.message.sentBy <= current && (it.isNear || arrows.length <= 120));
          for (const arrow of wanted.sort((a, b) => b.isNear - a.isNear)) {
            const { label, sentBy } = arrow.message;
            const half = [...label].reduce((sum, letter) => sum + (letter >= '\u2e80' ? 7.3 : 3.65), 2);
            // Copies of one multicast that have not arrived yet share a label.
            const isCopy = other => arrow.isOpen && other.isOpen && other.message.sentBy === sentBy && other.message.label === label;
            if (arrows.some(other => other.isLabeled && isCopy(other))) continue;
            const position = labelPositions(arrow, half).find(([cx, cy]) =>
              cx - half >= scrollLeft + LEFT - 14 && cx + half <= scrollLeft + clientWidth && cx - half <= x(current) + 24
              && run.processes.every((_, p) => Math.abs(y(p) - cy) > (arrow.isOpen ? 10 : 17))
              && !taken.some(it => covers(it, [cx, cy], half))
              && !arrows.some(other => other !== arrow && crosses(other, [cx, cy], half)));
            if (!position) continue;
            arrow.isLabeled = true;
            taken.push({ x: position[0] - half, y: position[1] + 4, wide: 2 * half });
            made.push(element('text', { class: 'label', 'data-message': arrows.indexOf(arrow), x: position[0], y: position[1] + 4 }, label));
          }
          return made;
        }
        """#
}
